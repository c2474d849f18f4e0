import { Refused } from "../errors";
import { adviceOnRecreatingMember } from "./remedies";
import type { Step } from "./step";
import type { PendingServerChanges } from "./spec";

/**
 * The major upgrades that a vendor supports. `to` maps each version to the versions that it can be upgraded to.
 * `document` is the URL of the vendor's documentation on these upgrades.
 */
export interface UpgradePaths {
  document: string;
  to: Record<string, string[]>;
  /** Set if the vendor's own repository has each version, so that an upgrade needs no other image. */
  inPlace?: true;
}

/** A member's installed major version, and the major version that last opened its data. */
export interface MemberVersions {
  version?: string;
  writtenBy?: string;
}

/** The options that select the database software. All datastores share them. */
export interface VendorAndVersion {
  vendor?: string;
  version?: string;
}

export function vendorAndVersionOf(options: unknown): VendorAndVersion {
  const { vendor, version } = (options ?? {}) as VendorAndVersion;
  return { vendor, version };
}

/**
 * Fills in a member's version from the previous `version` argument, if its status shows an installed database but no
 * version. Any other status is returned unchanged.
 */
export const fillInMissingVersion = <Status extends MemberVersions & { installed: boolean }>(
  status: Status,
  previousOptions: { version?: string } | undefined,
): Status =>
  !status.installed || sourceVersion(status) !== undefined || previousOptions?.version === undefined
    ? status
    : { ...status, version: previousOptions.version };

/** A change of a member's major version. */
export interface MajorUpgrade {
  from: string;
  to: string;
}

export const describeUpgrade = (upgrade: MajorUpgrade | undefined): string | undefined =>
  upgrade && `${upgrade.from} to ${upgrade.to}`;

/** Compares major versions numerically, so that 9.1 is older than 10.11. */
export function isOlderVersion(version: string, than: string): boolean {
  const [[a = 0, b = 0], [c = 0, d = 0]] = [version, than].map((each) => each.split(".").map(Number)) as [
    number[],
    number[],
  ];
  return a < c || (a === c && b < d);
}

/** Returns the version that a member upgrades from: the one that last opened its data, or else the installed one. */
const sourceVersion = ({ version, writtenBy }: MemberVersions): string | undefined => writtenBy ?? version;

type VersionsByMember = [name: string, status: MemberVersions][];

/** Describes the members' versions and the desired version for an error. Members with equal versions are grouped. */
function describeVersions(members: VersionsByMember, desired: string | undefined): string {
  const namesByDescription = new Map<string, string[]>();
  for (const [name, { version, writtenBy }] of members) {
    const data = writtenBy === undefined ? "" : ` and data written by ${writtenBy}`;
    const description = `${version ?? "nothing"} installed${data}`;
    namesByDescription.set(description, [...(namesByDescription.get(description) ?? []), name]);
  }
  const groups = [...namesByDescription].map(
    ([description, names]) => `${names.join(", ")} ${names.length === 1 ? "has" : "have"} ${description}`,
  );
  return groups.join("; ") + (desired === undefined ? "" : `; the desired version is ${desired}`);
}

/**
 * Returns the pending major upgrade of each member. An upgrade starts from the version in the member's status, and not
 * from the previous `version` argument (see `sourceVersion`). Throws `Refused` for:
 * - a downgrade;
 * - an upgrade path that the vendor does not support;
 * - a version change without a new image, if the packages come from the image's distribution.
 */
export function planMajorUpgrades(
  desired: string | undefined,
  members: VersionsByMember,
  { rebuild }: PendingServerChanges,
  upgradePaths: UpgradePaths,
): Record<string, MajorUpgrade> {
  const versions = [...new Set(members.flatMap(([, status]) => sourceVersion(status) ?? []))];
  if (desired === undefined && versions.length > 1)
    throw new Refused(
      "must set `version`, because the members have different major versions",
      describeVersions(members, desired),
      `set \`version\` to ${JSON.stringify(newestOf(versions))}, and \`image\` to an image that provides it`,
    );
  const to = desired ?? versions[0];
  if (to === undefined) return {};
  const withVersions = members.filter(([, status]) => sourceVersion(status) !== undefined);
  refuseDowngrade(to, withVersions, members, (name) => upgradePaths.inPlace === true || name in rebuild);
  refuseUnsupportedUpgrade(to, withVersions, upgradePaths);
  const withoutImage = withVersions.filter(
    ([name, { version }]) => version !== undefined && version !== to && !(name in rebuild),
  );
  if (withoutImage.length > 0 && !upgradePaths.inPlace)
    throw new Refused(
      "cannot change `version` without changing `image`",
      describeVersions(withoutImage, to),
      "in the same change, set `image` to an image whose package sources offer that version. Or revert `version`",
    );
  const changing = withVersions.filter(([, status]) => sourceVersion(status) !== to);
  return Object.fromEntries(changing.map(([name, status]) => [name, { from: sourceVersion(status)!, to }]));
}

/**
 * Refuses to run an older database version on data that a newer version has opened. Both the desired version and the
 * installed version must be new enough. The installed version does not matter if the plan replaces the packages.
 */
function refuseDowngrade(
  to: string,
  withVersions: VersionsByMember,
  members: VersionsByMember,
  getsNewPackages: (name: string) => boolean,
): void {
  const downgraded = withVersions.filter(([name, status]) => {
    const { version } = status;
    const source = sourceVersion(status)!;
    return (
      isOlderVersion(to, source) || (version !== undefined && isOlderVersion(version, source) && !getsNewPackages(name))
    );
  });
  if (downgraded.length === 0) return;
  const newest = newestOf(downgraded.map(([, status]) => sourceVersion(status)!));
  const names = downgraded.map(([name]) => name).join(", ");
  const alternative =
    downgraded.length < members.length
      ? `. If other running members have all the data of ${names}, you can instead recreate each affected member: ${adviceOnRecreatingMember}`
      : "";
  throw new Refused(
    "cannot downgrade a member whose data were opened by a newer version",
    describeVersions(downgraded, to),
    `set \`version\` to ${JSON.stringify(newest)}, and \`image\` to an image that provides it. To return to the older version, restore a backup into a new cluster${alternative}`,
  );
}

/** Refuses an upgrade path that the vendor's documentation does not list. */
function refuseUnsupportedUpgrade(to: string, withVersions: VersionsByMember, upgradePaths: UpgradePaths): void {
  const unsupported = withVersions.filter(
    ([, status]) => sourceVersion(status) !== to && !upgradePaths.to[sourceVersion(status)!]?.includes(to),
  );
  if (unsupported.length === 0) return;
  const supportedTargets = upgradePaths.to[sourceVersion(unsupported[0]![1])!] ?? [];
  const versions = supportedTargets.map((each) => JSON.stringify(each)).join(" or ");
  throw new Refused(
    "cannot upgrade between these major versions, because the vendor does not support that path",
    `${describeVersions(unsupported, to)}; see ${upgradePaths.document}`,
    supportedTargets.length > 0
      ? `upgrade to ${versions} first, or revert \`version\``
      : "revert `version` to its previous value",
  );
}

const newestOf = (versions: string[]): string =>
  versions.reduce((best, each) => (isOlderVersion(best, each) ? each : best));

/** Appends each member's major upgrade to its pending image, so that the plan shows "debian-13, 10.11 to 11.8". */
export const addUpgradeNotesToRebuilds = (
  pending: PendingServerChanges,
  upgrades: Record<string, MajorUpgrade>,
): PendingServerChanges => ({
  ...pending,
  rebuild: Object.fromEntries(
    Object.entries(pending.rebuild).map(([name, image]) => [
      name,
      upgrades[name] === undefined ? image : `${image}, ${describeUpgrade(upgrades[name])}`,
    ]),
  ),
});

/**
 * Returns the steps that install packages on these members. Members with the same major upgrade share one step, whose
 * note names the upgrade.
 */
export const installSteps = (on: string[], upgrades: Record<string, MajorUpgrade>): Step<"install">[] =>
  [...new Set(on.map((name) => describeUpgrade(upgrades[name])))].map((note) => ({
    do: "install",
    on: on.filter((name) => describeUpgrade(upgrades[name]) === note),
    ...(note !== undefined && { note }),
  }));
