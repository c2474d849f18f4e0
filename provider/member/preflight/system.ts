import type { PreflightCheck } from "./check";

/** A member has apt, by which its packages come, and systemd, whose services they are: no step works without them. */
export const debian: PreflightCheck = ({ sight: { apt, init, title }, needs }) => {
  const hasOtherInit = init !== undefined && init !== "systemd";
  if (apt !== false && !hasOtherInit) return undefined;
  const lack = apt === false ? "without apt" : `whose process 1 is ${init}`;
  return {
    grave: true,
    rule: "a member's system has apt and systemd",
    saw: `${title ?? "an unknown system"}, ${lack}`,
    wayForward: `give \`image\` one of Debian ${needs.release}, in a cluster made anew`,
  };
};

/**
 * A member runs what the full tests ran on. Other releases bring other versions of the database, of systemd and of the
 * tools that steps use.
 */
export const tested: PreflightCheck = ({ sight: { apt, release, title, architecture }, needs }) => {
  if (apt === false || release === undefined) return undefined;
  const isTested = release === `debian ${needs.release}` && (architecture === undefined || architecture === "amd64");
  if (isTested) return undefined;
  return {
    rule: `${needs.server} was tested on Debian ${needs.release} on amd64`,
    saw: `${title ?? release} on ${architecture}`,
    wayForward: `take an image of Debian ${needs.release} on amd64, or try a cluster that nobody needs first`,
  };
};

/**
 * Members run one release of the system, for one release brings one version of the database. A state transfer copies
 * files, which an older version cannot read (MariaDB: Upgrading Galera Cluster).
 */
export const oneRelease: PreflightCheck = ({ sight: { apt, release, title } }, _, reference) => {
  const desired = reference?.sight.release;
  if (apt === false || release === undefined || desired === undefined || release === desired) return undefined;
  return {
    grave: true,
    rule: "members run one release of the system, whose packages are one version of the database",
    saw: `${title ?? release}, where ${reference!.name} runs ${reference!.sight.title ?? desired}`,
    wayForward:
      "let the image's name stand for what the others were made of, delete the server with `openstack server delete`, then `pulumi refresh` and `pulumi up`",
  };
};

/** Units without which a machine lacks its disks, its network or what its first boot should have given it. */
const mattering =
  /\.(mount|swap)$|^(cloud-(init|init-local|init-main|init-network|config|final)|networking|systemd-networkd|NetworkManager|dbus|systemd-udevd)\.service$/;

/** A member has booted as its image means it to, and is not about to go down. */
export const booted: PreflightCheck = ({ sight: { state, failed } }) => {
  if (state === "stopping" || state === "maintenance")
    return {
      grave: true,
      rule: "a member's machine is up to stay",
      saw: `systemd says ${state}`,
      wayForward: "wait until it has booted, then run `pulumi up` again",
    };
  const broken = failed.filter((unit) => mattering.test(unit));
  if (broken.length === 0) return undefined;
  return {
    rule: "a member's machine has booted without failures of its disks, network or first boot",
    saw: `${broken.join(", ")} failed`,
    wayForward: `see why: \`systemctl status ${broken.join(" ")}\``,
  };
};

/**
 * Nothing confines the server that was not made for it. Its packages bring no profile: one that is there was made for
 * another server, and denies this one the data volume (Galera: System Configuration).
 */
export const confined: PreflightCheck = ({ sight: { profile, selinux }, needs }) => {
  const rule = `nothing confines ${needs.server} that was not made for it`;
  if (profile !== undefined)
    return {
      rule,
      saw: `AppArmor enforces ${profile}`,
      wayForward: `\`sudo aa-disable ${profile.split(" ")[0]}\`, or let it read and write /var/lib/datastore`,
    };
  if (!selinux) return undefined;
  return {
    rule,
    saw: "SELinux is enforcing",
    wayForward: "`sudo setenforce 0`, or bring a policy that knows /var/lib/datastore",
  };
};

/**
 * A member's kernel knows the file system of its volume: the tools for it come with the packages, the kernel does not.
 */
export const xfs: PreflightCheck = ({ sight: status }) => {
  if (status.xfs !== false) return undefined;
  return {
    grave: true,
    rule: "a member's kernel knows xfs",
    saw: "neither built in nor a module",
    wayForward:
      "make the cluster anew with an image that has the distribution's common kernel, not one that was cut down",
  };
};
