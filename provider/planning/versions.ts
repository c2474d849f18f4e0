import { Refused } from "../errors";
import type { Step } from "./step";
import type { PendingServerChanges } from "./spec";

/** Which major versions may open the data of which, and the vendor's document that says so. */
export interface UpgradePaths {
  document: string;
  to: Record<string, string[]>;
}

/** What is seen of a member: the major version that is installed, and the one that opened its data last. */
export interface Versioned {
  version?: string;
  writtenBy?: string;
}

/** What all datastores' options say of the database itself. */
export interface Software {
  vendor?: string;
  version?: string;
}

export function softwareOf(options: unknown): Software {
  const { vendor, version } = (options ?? {}) as Software;
  return { vendor, version };
}

/** Where no look has shown a member's version yet, takes it to be the one that was asked for. */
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

/** Major versions by number, such as 9.1 before 10.11. */
export function isOlder(version: string, than: string): boolean {
  const [[a = 0, b = 0], [c = 0, d = 0]] = [version, than].map((each) => each.split(".").map(Number)) as [
    number[],
    number[],
  ];
  return a < c || (a === c && b < d);
}

/** The version that a member comes from: the one that opened its data last, else the one that is installed. */
const from = ({ version, writtenBy }: Versioned): string | undefined => writtenBy ?? version;

type Members = [name: string, sight: Versioned][];

/** What was seen of the versions of these members, and which one is wanted, for a refusal. */
function evidence(members: Members, desired: string | undefined): string {
  const statuses = members.map(([name, { version, writtenBy }]) => {
    const installed = version === undefined ? "nothing installed" : `${version} installed`;
    const data = writtenBy === undefined ? "" : ` and data of ${writtenBy}`;
    return `${name} has ${installed}${data}`;
  });
  const wish = desired === undefined ? "" : `; wanted ${desired}`;
  return statuses.join("; ") + wish;
}

/**
 * Pure: the changes of members' major versions. They are judged by what is installed and by which version opened the
 * data, never by what was asked for before. No data are opened by an older version than before, nor by a newer one that
 * the vendor does not name; and another version comes with another image. Throws `Refused`.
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
      "members run one major version of the database, and where they are on their way to another `version` names it",
      evidence(members, desired),
      `set \`version\` to ${JSON.stringify(newestOf(versions))}, and \`image\` to one that has it`,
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
      "another `version` comes with another `image`, whose package sources have it",
      evidence(withoutImage, to),
      "set `image` to one that has it, in the same change, or set `version` back",
    );
  const changing = withVersions.filter(([, status]) => from(status) !== to);
  return Object.fromEntries(changing.map(([name, status]) => [name, { from: from(status)!, to }]));
}

/**
 * Refuses to have data opened by an older version than before. A member whose server gets another image is judged by
 * its data alone, for the version that is installed now goes with the old image.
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
    older.length < members.length ? `. Or, where others that run hold all that ${names} holds: ${madeAnew}` : "";
  throw new Refused(
    "data that a later version has opened are opened by no older one",
    evidence(older, to),
    `set \`version\` to ${JSON.stringify(newest)}, and \`image\` to one that has it. What was there before comes back only from a backup, in a new cluster${otherWay}`,
  );
}

/** Refuses a change of version that the vendor's document does not name. */
function refuseUntried(to: string, withVersions: Members, hops: UpgradePaths): void {
  const untried = withVersions.filter(([, status]) => from(status) !== to && !hops.to[from(status)!]?.includes(to));
  if (untried.length === 0) return;
  const known = hops.to[from(untried[0]![1])!] ?? [];
  const versions = known.map((each) => JSON.stringify(each)).join(" or ");
  throw new Refused(
    "a major version is changed only as its vendor has tried",
    `${evidence(untried, to)}; ${hops.document}`,
    known.length > 0 ? `set \`version\` to ${versions}, from where it goes on, or back` : "set `version` back",
  );
}

/** What a person does so that a member gets all data anew from the others. */
export const madeAnew =
  "delete its server and its volume, `openstack server delete` and `openstack volume delete`, then `pulumi refresh` and `pulumi up`: it gets all data anew";

const newestOf = (versions: string[]): string => versions.reduce((best, each) => (isOlder(best, each) ? each : best));

/** Adds to the words of each rebuild which major version comes with it. */
export const withHops = (pending: PendingServerChanges, hops: Record<string, MajorUpgrade>): PendingServerChanges => ({
  ...pending,
  rebuild: Object.fromEntries(
    Object.entries(pending.rebuild).map(([name, image]) => [
      name,
      hops[name] === undefined ? image : `${image}, ${wordsOf(hops[name])}`,
    ]),
  ),
});

/** Installs packages side by side. The words name another major version where members get one. */
export const installs = (on: string[], hop: Record<string, MajorUpgrade>): Step<"install">[] =>
  [...new Set(on.map((name) => wordsOf(hop[name])))].map((note) => ({
    do: "install",
    on: on.filter((name) => wordsOf(hop[name]) === note),
    ...(note !== undefined && { note }),
  }));
