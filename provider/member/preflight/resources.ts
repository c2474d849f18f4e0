import type { PreflightCheck } from "./check";

/**
 * Checks that a host has enough memory for the database. Otherwise the kernel kills the server, either at startup or in
 * the middle of a state transfer.
 */
export const checkMemory: PreflightCheck = ({ sight: status, needs }) => {
  if (!status.memory) return undefined;
  const { total, available } = status.memory;
  const { room, ...minimum } = needs.memory;
  const fits = minimum.mib <= Math.min(available, total * 0.9);
  // The kernel reserves part of the flavor's memory, so allow a 10% margin.
  if (fits && (room === undefined || room.mib * 0.9 <= total)) return undefined;
  const { mib, by } = fits && room !== undefined ? room : minimum;
  return {
    grave: minimum.mib > total,
    rule: `must have enough memory for ${needs.server}`,
    saw: `${available} of ${total} MiB are free, but ${mib} MiB are needed (${by})`,
    wayForward:
      "lower the memory settings in `configuration`, stop other processes that use memory, or recreate the cluster with a larger flavor",
  };
};

/**
 * Checks that a host with swap has a low `vm.swappiness`. Otherwise the kernel swaps out an idle buffer pool to grow
 * the page cache. See "Configuring Linux for MariaDB" in the MariaDB documentation.
 */
export const checkSwappiness: PreflightCheck = ({ sight: { container, memory: hostMemory, swappiness = 0 } }) => {
  const size = hostMemory?.swap ?? 0;
  if (container || size === 0 || swappiness <= 10) return undefined;
  return {
    rule: "the kernel should not swap out database memory while other memory is available",
    saw: `${size} MiB of swap, vm.swappiness = ${swappiness}`,
    wayForward: "run `echo vm.swappiness = 1 | sudo tee /etc/sysctl.d/99-swappiness.conf`, then `sudo sysctl --system`",
  };
};

/**
 * Checks that the database may open as many files as it needs. The limit comes from its systemd unit, not from the
 * shell's `ulimit`. See "Configuring MariaDB for systemd" in the MariaDB documentation.
 */
export const checkOpenFileLimit: PreflightCheck = ({ sight: status, needs }) => {
  if (!status.files) return undefined;
  const { wanted: desired, by, packaged } = needs.files;
  const limit = Math.min(status.files.most, status.files.unit ?? packaged);
  if (limit >= desired) return undefined;
  const kernelAdvice = status.files.most < desired ? ". Also raise fs.nr_open to at least that value" : "";
  return {
    rule: "the open file limit should be as high as the database needs",
    saw: `${needs.unit} may open ${limit} files, but needs ${desired} (${by})`,
    wayForward: `lower the settings in \`configuration\`, or run \`sudo systemctl edit ${needs.unit}\` and set LimitNOFILE=${desired}${kernelAdvice}`,
  };
};

/** The free space, in MiB, that an existing member needs on its root file system to keep writing logs. */
const minLogSpaceMib = 500;

/**
 * Checks that the root file system is writable and has enough free space. A new host needs space to install the
 * packages, and an existing member needs space for its logs.
 */
export const checkRootFileSystem: PreflightCheck = ({ newcomer, needs, sight: { readOnly, space: free } }) => {
  if (readOnly !== undefined)
    return {
      grave: true,
      rule: "cannot use a host whose root file system is read-only",
      saw: `${readOnly} is read-only`,
      wayForward: "find the cause with `findmnt /` and `sudo dmesg`. Images with a read-only root are not supported",
    };
  const desired = newcomer ? needs.space : minLogSpaceMib;
  if (free === undefined || free.mib >= desired) return undefined;
  return {
    grave: true,
    rule: `must have ${desired} MiB free on the root file system`,
    saw: `${free.mib} MiB free on ${free.at}`,
    wayForward:
      "free up space with `sudo apt-get clean` and `sudo journalctl --vacuum-size=100M`. Or recreate the cluster with a flavor that has a larger root disk",
  };
};

/** The smallest usable fraction of a volume. An encrypted volume loses a few MiB to its header. */
const minUsableFraction = 0.95;

/**
 * Checks that a member's volume is writable and at least as large as requested. A larger volume is accepted, because it
 * may have been extended.
 */
export const checkDataVolume: PreflightCheck = ({ sight: status, volumeSize, volume: id }) => {
  if (!status.volume) return undefined;
  const { mib, readOnly } = status.volume;
  if (readOnly)
    return {
      grave: true,
      rule: "cannot use a read-only data volume",
      saw: "its volume is read-only",
      wayForward: `run \`openstack volume set --read-write ${id}\`, then \`openstack server reboot --hard\``,
    };
  if (volumeSize === undefined || mib >= volumeSize * 1024 * minUsableFraction) return undefined;
  return {
    grave: true,
    rule: "cannot use a data volume that is smaller than `volume.size`",
    saw: `${mib} MiB instead of ${volumeSize * 1024} MiB`,
    wayForward: `compare \`openstack volume show ${id}\` with \`lsblk\` on the guest`,
  };
};
