import type { PreflightCheck } from "./check";

/**
 * A member's memory holds what the server asks for. A server that asks for more ends by the kernel's hand, in the
 * middle of a state transfer as soon as at its start.
 */
export const memory: PreflightCheck = ({ sight: status, needs }) => {
  if (!status.memory) return undefined;
  const { total, available } = status.memory;
  const { room, ...least } = needs.memory;
  const fits = least.mib <= Math.min(available, total * 0.9);
  // A machine keeps some of its flavor's memory for itself.
  if (fits && (room === undefined || room.mib * 0.9 <= total)) return undefined;
  const { mib, by } = fits && room !== undefined ? room : least;
  return {
    grave: least.mib > total,
    rule: `a member's memory holds ${needs.server}`,
    saw: `${by} are ${mib} MiB, of ${total} MiB ${available} are free`,
    wayForward:
      "ask for less in `configuration`, end what else takes memory, or make the cluster anew with a larger flavor",
  };
};

/**
 * A database's memory is not swapped out while there is other. With swap, an idle buffer pool is written out while the
 * page cache grows (MariaDB: Configuring Linux for MariaDB).
 */
export const swap: PreflightCheck = ({ sight: { container, memory: present, swappiness = 0 } }) => {
  const size = present?.swap ?? 0;
  if (container || size === 0 || swappiness <= 10) return undefined;
  return {
    rule: "a database's memory is not swapped out while there is other",
    saw: `${size} MiB of swap, vm.swappiness = ${swappiness}`,
    wayForward: "`echo vm.swappiness = 1 | sudo tee /etc/sysctl.d/99-swappiness.conf`, then `sudo sysctl --system`",
  };
};

/**
 * A server may open the files that it asks for. What counts is the limit of its unit, as systemd may give it: what a
 * shell says by `ulimit` is nothing to a service (MariaDB: Configuring MariaDB for systemd).
 */
export const files: PreflightCheck = ({ sight: status, needs }) => {
  if (!status.files) return undefined;
  const { wanted: desired, by, packaged } = needs.files;
  const most = Math.min(status.files.most, status.files.unit ?? packaged);
  if (most >= desired) return undefined;
  const kernel = status.files.most < desired ? " and fs.nr_open no lower" : "";
  return {
    rule: "a server may open the files that it asks for",
    saw: `${by} ask for ${desired} files, and ${needs.unit} may open ${most}`,
    wayForward: `ask for less in \`configuration\`, or \`sudo systemctl edit ${needs.unit}\` with LimitNOFILE=${desired}${kernel}`,
  };
};

/** MiB without which a system's logs end, and with them what tells of its failures. */
const logSpace = 500;

/**
 * The root file system has room for packages, their indexes, and what their installation writes; and it is not
 * read-only, as it is after a failure of its disk.
 */
export const space: PreflightCheck = ({ newcomer, needs, sight: { readOnly, space: free } }) => {
  if (readOnly !== undefined)
    return {
      grave: true,
      rule: "a member's root file system takes writes",
      saw: `${readOnly} is read-only`,
      wayForward: "see why: `findmnt /`, `sudo dmesg`; an image that is meant to be so cannot be used",
    };
  const desired = newcomer ? needs.space : logSpace;
  if (free === undefined || free.mib >= desired) return undefined;
  return {
    grave: true,
    rule: `a member's root file system has ${desired} MiB free`,
    saw: `${free.mib} MiB on ${free.at}`,
    wayForward:
      "make room: `sudo apt-get clean`, `sudo journalctl --vacuum-size=100M`; or make the cluster anew with a flavor that has a larger root disk",
  };
};

/** The part of an encrypted volume that is left for data: some MiB are its header. */
const withoutHeader = 0.95;

/**
 * A member's volume takes writes, and is as large as it was asked to be. It is found by its id, so one that is smaller
 * is the cloud's doing. A larger one was extended.
 */
export const volume: PreflightCheck = ({ sight: status, volumeSize, volume: id }) => {
  if (!status.volume) return undefined;
  const { mib, readOnly } = status.volume;
  if (readOnly)
    return {
      grave: true,
      rule: "a member's volume takes writes",
      saw: "its volume is read-only",
      wayForward: `\`openstack volume set --read-write ${id}\`, then \`openstack server reboot --hard\``,
    };
  if (volumeSize === undefined || mib >= volumeSize * 1024 * withoutHeader) return undefined;
  return {
    grave: true,
    rule: "a member's volume is as large as `volume.size` asked for",
    saw: `${mib} MiB of ${volumeSize * 1024}`,
    wayForward: `compare \`openstack volume show ${id}\` with \`lsblk\` on the guest`,
  };
};
