import { CommandFailed, reason, Refused } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { majorOf, versionOn } from "../../../guest/packages";
import { isOlder, madeAnew } from "../../../planning/versions";
import type { Member } from "../../../planning/spec";
import { otherGuests } from "../../../member/runContext";
import type { Galera } from "../actions/gates";
import { isKnown, type Status } from "../status";
import { execute, query, wsrep, type Wsrep } from "../sql";
import { vendorOf } from "../vendors/vendor";

/**
 * Seconds for which a member may be away whose server gets a new disk: for the cloud to make it, and for its packages
 * to come.
 */
const awaySeconds = 900;
/**
 * The first version that makes members copy each table with system versioning of an older one, before they join; and
 * how many bytes of them a busy machine copies in a second.
 */
const [copiesSince, copiedBytes] = ["11.5", 10 * 2 ** 20];

/** For how many bytes of writes a member has room that it may still give to others (Galera parameters: gcache.size). */
async function roomOf(guest: Guest): Promise<number> {
  const options = await query(guest, "SHOW GLOBAL VARIABLES LIKE 'wsrep_provider_options'");
  const [, size = "0", unit = ""] = /gcache\.size = (\d+)([KMGT]?)/.exec(options) ?? [];
  return Number(size) * 1024 ** ["", ..."KMGT"].indexOf(unit);
}

/**
 * Of what members keep, Galera gives nobody the oldest part, for it may be gone before it is sent: a share of all, and
 * so many writes at most (`group_find_ist_donor` in gcs_group.cpp).
 */
const [reservedShare, mostReserved] = [1 / 128, 2 ** 20];

/** The oldest position from which a member gets only what it has missed since, by the views of those that run. */
function oldestIn(views: (Wsrep | undefined)[]): number {
  const lowest = Math.min(...views.map((view) => Number(view?.local_cached_downto ?? Infinity)));
  const last = Math.max(...views.map((view) => Number(view?.last_committed ?? 0)));
  return lowest + Math.min(Math.max(0, Math.floor((last - lowest) * reservedShare)), mostReserved);
}

/** The writes that others keep for a member which is away. */
interface Backlog {
  /** How many of the last ones until now. */
  writes: number;
  /** For how many seconds from now, where as much is written as now. A cache that is not full yet keeps more than it holds. */
  seconds: number;
  /** How many bytes are written in a second. */
  pace: number;
}

/** Asks the others what they keep of the writes that a member misses while it is away. Undefined where none answers. */
async function backlogFor(cluster: Galera, name: string): Promise<Backlog | undefined> {
  const guests = await Promise.all(otherGuests(cluster, name));
  const began = Date.now();
  const views = await Promise.all(guests.map(wsrep));
  const answering = guests.filter((_, index) => views[index] !== undefined);
  const before = views.filter((view) => view !== undefined);
  if (answering.length === 0) return undefined;
  const room = Math.max(...(await Promise.all(answering.map(roomOf))));
  const now = await Promise.all(answering.map(wsrep));
  const last = Math.max(...now.map((view) => Number(view?.last_committed ?? 0)));
  const writes = last - oldestIn(now);
  const bytes = Math.max(...now.map((view, index) => bytesSeen(view) - bytesSeen(before[index])));
  const pace = (bytes / Math.max(Date.now() - began, 1)) * 1000;
  if (writes <= 0) return { writes, pace, seconds: 0 };
  return { writes, pace, seconds: pace > 0 ? (room * (1 - reservedShare)) / pace : Infinity };
}

/** Bytes of writes that a member has had from its own clients and from others. */
const bytesSeen = (view: Wsrep | undefined): number =>
  Number(view?.replicated_bytes ?? 0) + Number(view?.received_bytes ?? 0);

/**
 * Says whether the others keep the writes that a member misses while it is away, and for how long: after that it gets
 * all data anew. No step stops because nobody can tell that.
 */
export async function tellWhatItMayMiss(cluster: Galera, { name }: Member): Promise<void> {
  const { log } = await cluster.guest(name);
  try {
    const backlog = await backlogFor(cluster, name);
    if (backlog) log(wordsOf(backlog));
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    log(`whether the others keep the writes that it misses is not known: ${reason(error)}`);
  }
}

function wordsOf({ writes, seconds }: Backlog): string {
  if (writes <= 0) return "the others keep no writes: it gets all data anew";
  const room = seconds < Infinity ? `, and room for those of ${Math.round(seconds)} s at this pace` : "";
  return `the others keep the last ${writes} writes${room}: for as long it gets only what it misses`;
}

const versionOf = async (guest: Guest): Promise<string | undefined> =>
  majorOf(await versionOn(guest, vendorOf(guest).server));

/** Whether a member that has packages is to have those of another major version. */
export async function changesVersion({ guest: reach, spec }: Galera, { name }: Member): Promise<boolean> {
  const { version } = spec.options;
  const installed = version === undefined ? undefined : await versionOf(await reach(name));
  return installed !== undefined && installed !== version;
}

/** How many seconds a member needs to copy tables when it gets another major version. */
async function copySeconds(guest: Guest, to: string): Promise<number> {
  const from = await versionOf(guest);
  if (from === undefined || !isOlder(from, copiesSince) || isOlder(to, copiesSince)) return 0;
  // That opens each table, which takes longer than a look may.
  const bytes = await execute(
    guest,
    "SELECT COALESCE(SUM(DATA_LENGTH + INDEX_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_TYPE = 'SYSTEM VERSIONED'",
  );
  return Math.ceil(Number(bytes) / copiedBytes);
}

/**
 * Refuses to take a member away for another major version where the others may not keep what it misses meanwhile: it
 * would need all data from a member of another version, and the vendor knows no such transfer.
 */
export async function refuseToMissMore(cluster: Galera, { name }: Member): Promise<void> {
  const copying = await copySeconds(await cluster.guest(name), cluster.spec.options.version!);
  const away = awaySeconds + copying;
  const backlog = await backlogFor(cluster, name);
  if (!backlog || backlog.seconds >= away) return;
  const rule = "a member gets another major version only while the others keep what it misses meanwhile";
  if (backlog.writes <= 0)
    throw new Refused(
      rule,
      "they keep no writes",
      "run `pulumi up` again once something was written; else set `version` and `image` back",
    );
  const forTables = copying > 0 ? `, ${copying} s of them to copy its tables with system versioning` : "";
  const enough = Math.ceil((backlog.pace * away) / 2 ** 20);
  throw new Refused(
    rule,
    `their caches hold the writes of ${Math.round(backlog.seconds)} s at the pace of now, and it may be away for ${away} s${forTables}`,
    `wait for an hour with fewer writes; or set \`version\` and \`image\` back and \`gcacheSize\` to ${enough}M or more, which restarts the members one at a time, \`pulumi up\`, and then change them again`,
  );
}

/** The oldest position from which these members still give only what was missed. */
const oldest = async (cluster: Galera, among: string[]): Promise<number> =>
  oldestIn(await Promise.all(among.map(async (name) => wsrep(await cluster.guest(name)))));

/** Whether a member gets only what it missed from others that keep all writes since this position. */
const missesOnly = (status: Status, from: number): boolean =>
  status.is === "down" &&
  status.data.is === "whole" &&
  isKnown(status.data.uuid) &&
  status.data.seqno >= 0 &&
  status.data.seqno >= from;

/**
 * The members that may give a joining one what it has not: any of those that run, where it gets only the writes that it
 * missed, or where all are of one version; else those of its own version. `sight` is what is seen of it.
 */
export async function giversOf(
  cluster: Galera,
  { name }: Member,
  status: Status,
  running: string[],
): Promise<string[]> {
  const own = await versionOf(await cluster.guest(name));
  const versions = await Promise.all(running.map(async (other) => versionOf(await cluster.guest(other))));
  const alike = running.filter((_, index) => versions[index] === own);
  if (alike.length === running.length || missesOnly(status, await oldest(cluster, running))) return running;
  if (alike.length === 0)
    throw new Refused(
      "a member gets all data from one of its own major version",
      `${name} is of ${own}, the others of ${[...new Set(versions)].join(", ")}, and they do not keep what it missed`,
      `bring it in as it was before: set \`version\` and \`image\` back, and \`pulumi up\`; if its data were opened by ${own} already, which it then says, ${madeAnew}`,
    );
  return alike;
}

/**
 * Refuses another major version to a member that is down already, where the others do not keep what it missed. That is
 * known before its server is touched.
 */
export async function refuseToHaveMissed(
  cluster: Galera,
  { name }: Member,
  status: Status,
  running: string[],
): Promise<void> {
  const versions = await Promise.all(running.map(async (other) => versionOf(await cluster.guest(other))));
  if (
    running.length === 0 ||
    versions.some((version) => version === cluster.spec.options.version) ||
    missesOnly(status, await oldest(cluster, running))
  )
    return;
  throw new Refused(
    "a member gets another major version only while the others keep what it missed",
    `${name} is down, and the others do not keep what it missed`,
    `bring it in first, with the \`version\` and \`image\` that the others have, and \`pulumi up\``,
  );
}
