import { Refused } from "../errors";
import type { Step } from "./step";
import type { PendingServerChanges } from "./spec";

/**
 * The supported upgrades: for each major version, the versions that may open its data. `document` links to the vendor's
 * source.
 */
export interface UpgradePaths {
  document: string;
  to: Record<string, string[]>;
}

/** A member's installed major version, and the major version that last opened its data. */
export interface Versioned {
  version?: string;
  writtenBy?: string;
}

/** The options that select the database software. All datastores share them. */
export interface Software {
  vendor?: string;
  version?: string;
}

export function softwareOf(options: unknown): Software {
  const { vendor, version } = (options ?? {}) as Software;
  return { vendor, version };
}

/** Fills in the previously requested version for an installed member whose version has not been observed yet. */
export const withVersion = <Status extends Versioned & { installed: boolean }>(
  status: Status,
  was: { version?: string } | undefined,
): Status =>
  !status.installed || from(status) !== undefined || was?.version === undefined
    ? status
    : { ...status, version: was.version };

/** A change of a member's major version. */
export interface MajorUpgrade {
  from: string;
  to: string;
}

const wordsOf = (hop: MajorUpgrade | undefined): string | undefined => hop && `${hop.from} to ${hop.to}`;

/** Compares major versions numerically, so that 9.1 is older than 10.11. */
export function isOlder(version: string, than: string): boolean {
  const [[a = 0, b = 0], [c = 0, d = 0]] = [version, than].map((each) => each.split(".").map(Number)) as [
    number[],
    number[],
  ];
  return a < c || (a === c && b < d);
}

/** Returns the version that a member upgrades from: the one that last opened its data, or else the installed one. */
const from = ({ version, writtenBy }: Versioned): string | undefined => writtenBy ?? version;

type Members = [name: string, status: Versioned][];

/** Describes the members' versions and the desired version for a refusal. Members that match are listed together. */
function evidence(members: Members, desired: string | undefined): string {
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
 * Returns the pending major upgrade of each member. It relies on the installed version and on the version that last
 * opened the data, never on earlier arguments. Throws `Refused` for a downgrade, for an upgrade path that the vendor
 * does not support, and for a version change without a new image.
 */
export function hopsOf(
  desired: string | undefined,
  members: Members,
  { rebuild }: PendingServerChanges,
  hops: UpgradePaths,
): Record<string, MajorUpgrade> {
  const versions = [...new Set(members.flatMap(([, status]) => from(status) ?? []))];
  if (desired === undefined && versions.length > 1)
    throw new Refused(
      "must set `version` while the members have different major versions",
      evidence(members, desired),
      `set \`version\` to ${JSON.stringify(newestOf(versions))}, and \`image\` to an image that provides it`,
    );
  const to = desired ?? versions[0];
  if (to === undefined) return {};
  const withVersions = members.filter(([, status]) => from(status) !== undefined);
  refuseOlder(to, withVersions, members, rebuild);
  refuseUntried(to, withVersions, hops);
  const withoutImage = withVersions.filter(
    ([name, { version }]) => version !== undefined && version !== to && !(name in rebuild),
  );
  if (withoutImage.length > 0)
    throw new Refused(
      "cannot change `version` without changing `image`",
      evidence(withoutImage, to),
      "in the same change, set `image` to an image whose package sources offer that version. Or revert `version`",
    );
  const changing = withVersions.filter(([, status]) => from(status) !== to);
  return Object.fromEntries(changing.map(([name, status]) => [name, { from: from(status)!, to }]));
}

/**
 * Refuses to open data with an older version than the one that last opened them. For a member that will be rebuilt,
 * only the data count, because the installed version disappears with the old image.
 */
function refuseOlder(
  to: string,
  withVersions: Members,
  members: Members,
  rebuild: PendingServerChanges["rebuild"],
): void {
  const older = withVersions.filter(([name, status]) => {
    const { version } = status;
    const was = from(status)!;
    return isOlder(to, was) || (version !== undefined && isOlder(version, was) && !(name in rebuild));
  });
  if (older.length === 0) return;
  const newest = newestOf(older.map(([, status]) => from(status)!));
  const names = older.map(([name]) => name).join(", ");
  const otherWay =
    older.length < members.length
      ? `. If other running members have all the data of ${names}, you can instead recreate each affected member: ${madeAnew}`
      : "";
  throw new Refused(
    "cannot downgrade a member whose data were opened by a newer version",
    evidence(older, to),
    `set \`version\` to ${JSON.stringify(newest)}, and \`image\` to an image that provides it. To return to the older version, restore a backup into a new cluster${otherWay}`,
  );
}

/** Refuses an upgrade path that the vendor's documentation does not list. */
function refuseUntried(to: string, withVersions: Members, hops: UpgradePaths): void {
  const untried = withVersions.filter(([, status]) => from(status) !== to && !hops.to[from(status)!]?.includes(to));
  if (untried.length === 0) return;
  const known = hops.to[from(untried[0]![1])!] ?? [];
  const versions = known.map((each) => JSON.stringify(each)).join(" or ");
  throw new Refused(
    "cannot upgrade between these major versions, because the vendor does not support that path",
    `${evidence(untried, to)}; see ${hops.document}`,
    known.length > 0 ? `upgrade to ${versions} first, or revert \`version\`` : "revert `version` to its previous value",
  );
}

/** The instructions for recreating a member, so that it copies all data from the other members. */
export const madeAnew =
  "delete the member's server and volume (`openstack server delete`, `openstack volume delete`), then run `pulumi refresh` and `pulumi up` to copy all data from the other members";

const newestOf = (versions: string[]): string => versions.reduce((best, each) => (isOlder(best, each) ? each : best));

/** Appends each member's major upgrade, if it has one, to the note of its rebuild. */
export const withHops = (pending: PendingServerChanges, hops: Record<string, MajorUpgrade>): PendingServerChanges => ({
  ...pending,
  rebuild: Object.fromEntries(
    Object.entries(pending.rebuild).map(([name, image]) => [
      name,
      hops[name] === undefined ? image : `${image}, ${wordsOf(hops[name])}`,
    ]),
  ),
});

/** Returns the steps that install packages in parallel, one step per distinct major upgrade, which its note names. */
export const installs = (on: string[], hop: Record<string, MajorUpgrade>): Step<"install">[] =>
  [...new Set(on.map((name) => wordsOf(hop[name])))].map((note) => ({
    do: "install",
    on: on.filter((name) => wordsOf(hop[name]) === note),
    ...(note !== undefined && { note }),
  }));
