import type { PreflightCheck } from "./check";

/** Checks that a host has apt and systemd. Every step depends on them. */
export const checkAptAndSystemd: PreflightCheck = ({ sight: { apt, init, title }, needs }) => {
  const hasOtherInit = init !== undefined && init !== "systemd";
  if (apt !== false && !hasOtherInit) return undefined;
  const problem = apt === false ? "without apt" : `with ${init} as process 1`;
  return {
    grave: true,
    rule: "cannot use a host that lacks apt or systemd",
    saw: `${title ?? "an unknown system"}, ${problem}`,
    wayForward: `recreate the cluster with \`image\` set to a Debian ${needs.release} image`,
  };
};

/**
 * Checks that a host runs the platform that the end-to-end tests ran on. Other releases have different versions of the
 * database, of systemd and of the tools that the steps use.
 */
export const checkTestedPlatform: PreflightCheck = ({ sight: { apt, release, title, architecture }, needs }) => {
  if (apt === false || release === undefined) return undefined;
  const isTested = release === `debian ${needs.release}` && (architecture === undefined || architecture === "amd64");
  if (isTested) return undefined;
  return {
    rule: `${needs.server} has been tested only on Debian ${needs.release} on amd64`,
    saw: `${title ?? release} on ${architecture}`,
    wayForward: `use a Debian ${needs.release} image for amd64, or try this image on a disposable cluster first`,
  };
};

/**
 * Checks that the processor can run the server. A cloud may hide features so that servers can migrate between hosts.
 */
export const checkProcessor: PreflightCheck = ({ sight: { architecture = "", processorFlags }, needs }) => {
  const feature = needs.processor?.[architecture];
  if (!feature || !processorFlags || processorFlags.includes(feature.flag)) return undefined;
  return {
    grave: true,
    rule: `cannot run ${needs.server} on a processor without ${feature.title}`,
    saw: `/proc/cpuinfo does not list the flag ${feature.flag}`,
    wayForward: `choose a \`flavor\` whose processor has ${feature.title}, or ask the cloud's operator for one`,
  };
};

/**
 * Checks that all members run the same OS release, because the release determines the database version. With mixed
 * versions, a state transfer could copy files to an older member that cannot read them. See "Upgrading Galera Cluster"
 * in the MariaDB documentation.
 */
export const checkSameOsRelease: PreflightCheck = ({ sight: { apt, release, title } }, _, reference) => {
  const desired = reference?.sight.release;
  if (apt === false || release === undefined || desired === undefined || release === desired) return undefined;
  return {
    grave: true,
    rule: "must run the same OS release on all members, because the release determines the database version",
    saw: `${title ?? release}, but ${reference!.name} runs ${reference!.sight.title ?? desired}`,
    wayForward:
      "make the image name refer to the image that the other members use. Then delete this server with `openstack server delete`, and run `pulumi refresh` and `pulumi up`",
  };
};

/** The units that provide a host's disks, network and first-boot setup. */
const essentialUnits =
  /\.(mount|swap)$|^(cloud-(init|init-local|init-main|init-network|config|final)|networking|systemd-networkd|NetworkManager|dbus|systemd-udevd)\.service$/;

/** Checks that a host has booted successfully and is not shutting down. */
export const checkBootState: PreflightCheck = ({ sight: { state, failed } }) => {
  if (state === "stopping" || state === "maintenance")
    return {
      grave: true,
      rule: "cannot use a host that is shutting down or in maintenance mode",
      saw: `systemd reports the state ${state}`,
      wayForward: "wait until it has booted, then run `pulumi up` again",
    };
  const broken = failed.filter((unit) => essentialUnits.test(unit));
  if (broken.length === 0) return undefined;
  return {
    rule: "a host should boot without failures in its disk, network or cloud-init units",
    saw: `${broken.join(", ")} failed`,
    wayForward: `find the cause with \`systemctl status ${broken.join(" ")}\``,
  };
};

/**
 * Checks that neither AppArmor nor SELinux confines the database. The database's packages ship no profile, so any
 * existing profile was written for another server and would deny access to the data volume. See "System Configuration"
 * in the Galera documentation.
 */
export const checkSecurityModules: PreflightCheck = ({ sight: { profile, selinux }, needs }) => {
  const rule = `${needs.server} should not be confined by a security policy that was not written for it`;
  if (profile !== undefined)
    return {
      rule,
      saw: `AppArmor enforces ${profile}`,
      wayForward: `run \`sudo aa-disable ${profile.split(" ")[0]}\`, or make the profile allow reading and writing /var/lib/datastore`,
    };
  if (!selinux) return undefined;
  return {
    rule,
    saw: "SELinux is enforcing",
    wayForward: "run `sudo setenforce 0`, or install a policy that allows access to /var/lib/datastore",
  };
};

/**
 * Checks that the kernel supports XFS, the data volume's file system. The provider installs the XFS tools, but cannot
 * add kernel support.
 */
export const checkXfsSupport: PreflightCheck = ({ sight: status }) => {
  if (status.xfs !== false) return undefined;
  return {
    grave: true,
    rule: "cannot use a host whose kernel does not support XFS",
    saw: "XFS is neither built in nor available as a module",
    wayForward: "recreate the cluster with an image that has the distribution's standard kernel, not a minimal one",
  };
};
