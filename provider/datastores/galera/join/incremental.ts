import { CommandFailed, errorMessage, Refused } from "../../../errors";
import { parseMajorVersion, readInstalledVersion } from "../../../guest/packages";
import { isOlderVersion, recreateMemberAdvice } from "../../../planning/versions";
import type { Member } from "../../../planning/spec";
import type { GaleraContext } from "../actions/gates";
import { isKnownUuid, type Status } from "../status";
import { execute, query, wsrepStatusOf, type WsrepStatus } from "../sql";
import { guestOf, otherGuestsOf, type GaleraGuest } from "../guest";

/**
 * The expected downtime, in seconds, of a member whose server is rebuilt: the time to rebuild it and install packages.
 */
const rebuildSeconds = 900;
/**
 * The first version whose upgrade copies every system-versioned table before the member joins, and the number of bytes
 * that a busy machine copies per second.
 */
const [firstVersionThatCopiesTables, copyBytesPerSecond] = ["11.5", 10 * 2 ** 20];

/** Returns the size in bytes of a member's write-set cache (Galera parameters: gcache.size). */
async function cacheSizeBytes(guest: GaleraGuest): Promise<number> {
  const options = await query(guest, "SHOW GLOBAL VARIABLES LIKE 'wsrep_provider_options'");
  const [, size = "0", unit = ""] = /gcache\.size = (\d+)([KMGT]?)/.exec(options) ?? [];
  return Number(size) * 1024 ** ["", ..."KMGT"].indexOf(unit);
}

/**
 * The oldest part of the cache, as a fraction and as a maximum number of writes. Galera does not use it for incremental
 * transfers, because it may be purged before it is sent (`group_find_ist_donor` in gcs_group.cpp).
 */
const [reservedFraction, maxReservedWrites] = [1 / 128, 2 ** 20];

/** Returns the oldest position that still allows an incremental transfer, given the running members' wsrep status. */
function oldestUsablePosition(views: (WsrepStatus | undefined)[]): number {
  const lowest = Math.min(...views.map((view) => Number(view?.local_cached_downto ?? Infinity)));
  const last = Math.max(...views.map((view) => Number(view?.last_committed ?? 0)));
  return lowest + Math.min(Math.max(0, Math.floor((last - lowest) * reservedFraction)), maxReservedWrites);
}

/** The capacity of the other members' caches to hold the writes that a stopped member misses. */
interface CacheCapacity {
  /** The number of recent writes that are cached now. */
  writes: number;
  /**
   * The seconds of writes that fit in the cache at the current write rate, based on its size rather than its contents.
   */
  seconds: number;
  /** The current write rate, in bytes per second. */
  bytesPerSecond: number;
}

/** Measures how many missed writes the other members can cache for a member. Returns undefined if none responds. */
async function measureCacheCapacity(cluster: GaleraContext, name: string): Promise<CacheCapacity | undefined> {
  const guests = await otherGuestsOf(cluster, name);
  const startTime = Date.now();
  const views = await Promise.all(guests.map(wsrepStatusOf));
  const responding = guests.filter((_, index) => views[index] !== undefined);
  const before = views.filter((view) => view !== undefined);
  if (responding.length === 0) return undefined;
  const cacheSize = Math.max(...(await Promise.all(responding.map(cacheSizeBytes))));
  const now = await Promise.all(responding.map(wsrepStatusOf));
  const last = Math.max(...now.map((view) => Number(view?.last_committed ?? 0)));
  const writes = last - oldestUsablePosition(now);
  const bytes = Math.max(...now.map((view, index) => totalWriteBytes(view) - totalWriteBytes(before[index])));
  const pace = (bytes / Math.max(Date.now() - startTime, 1)) * 1000;
  if (writes <= 0) return { writes, bytesPerSecond: pace, seconds: 0 };
  return { writes, bytesPerSecond: pace, seconds: pace > 0 ? (cacheSize * (1 - reservedFraction)) / pace : Infinity };
}

/** Returns the total bytes of writes that a member has processed, from its own clients and from other members. */
const totalWriteBytes = (view: WsrepStatus | undefined): number =>
  Number(view?.replicated_bytes ?? 0) + Number(view?.received_bytes ?? 0);

/**
 * Logs how long a member can be down and still catch up from the other members' caches. After that it needs a full
 * state transfer. A failed measurement is logged and does not fail the step.
 */
export async function logWriteCacheCapacity(cluster: GaleraContext, { name }: Member): Promise<void> {
  const { log } = await guestOf(cluster, name);
  try {
    const capacity = await measureCacheCapacity(cluster, name);
    if (capacity) log(describeCapacity(capacity));
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    log(`cannot check whether the other members cache the writes that this member will miss: ${errorMessage(error)}`);
  }
}

function describeCapacity({ writes, seconds }: CacheCapacity): string {
  if (writes <= 0) return "the other members have no cached writes, so this member will need a full state transfer";
  const duration = seconds < Infinity ? `, and can hold ${Math.round(seconds)} s of writes at the current rate` : "";
  return `the other members cache the last ${writes} writes${duration}. Within that limit, this member needs no full state transfer`;
}

const installedMajorVersion = async (guest: GaleraGuest): Promise<string | undefined> =>
  parseMajorVersion(await readInstalledVersion(guest, guest.vendor.server));

/** Checks whether a member has a major version installed that differs from the desired one. */
export async function needsMajorUpgrade(cluster: GaleraContext, { name }: Member): Promise<boolean> {
  const { version } = cluster.spec.options;
  const installed = version === undefined ? undefined : await installedMajorVersion(await guestOf(cluster, name));
  return installed !== undefined && installed !== version;
}

/** Estimates the seconds that a member needs to copy its system-versioned tables during a major upgrade. */
async function estimateTableCopySeconds(guest: GaleraGuest, to: string): Promise<number> {
  const from = await installedMajorVersion(guest);
  if (
    from === undefined ||
    !isOlderVersion(from, firstVersionThatCopiesTables) ||
    isOlderVersion(to, firstVersionThatCopiesTables)
  )
    return 0;
  // This query opens every table, which can exceed the timeout of a probe.
  const bytes = await execute(
    guest,
    "SELECT COALESCE(SUM(DATA_LENGTH + INDEX_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_TYPE = 'SYSTEM VERSIONED'",
  );
  return Math.ceil(Number(bytes) / copyBytesPerSecond);
}

/**
 * Refuses to stop a member for a major upgrade if the other members may not be able to cache the writes that it will
 * miss. It would then need a full state transfer from another major version, which the vendor does not support.
 */
export async function refuseIfWriteCacheTooSmall(cluster: GaleraContext, { name }: Member): Promise<void> {
  const copySeconds = await estimateTableCopySeconds(await guestOf(cluster, name), cluster.spec.options.version!);
  const downtimeSeconds = rebuildSeconds + copySeconds;
  const capacity = await measureCacheCapacity(cluster, name);
  if (!capacity || capacity.seconds >= downtimeSeconds) return;
  const rule = "cannot upgrade a member to a new major version unless the others can cache the writes it will miss";
  if (capacity.writes <= 0)
    throw new Refused(
      rule,
      "the other members have no cached writes",
      "write to the database, then run `pulumi up` again. To cancel the upgrade, revert `version` and `image`",
    );
  const copyNote = copySeconds > 0 ? `, including ${copySeconds} s to copy its system-versioned tables` : "";
  const requiredMiB = Math.ceil((capacity.bytesPerSecond * downtimeSeconds) / 2 ** 20);
  throw new Refused(
    rule,
    `their caches hold ${Math.round(capacity.seconds)} s of writes at the current rate, but the member may be down for ${downtimeSeconds} s${copyNote}`,
    `retry at a time with fewer writes. Or revert \`version\` and \`image\`, set \`gcacheSize\` to at least ${requiredMiB}M, and run \`pulumi up\`, which restarts the members one at a time. Then retry the upgrade`,
  );
}

/** Returns the oldest position from which these members can still serve an incremental transfer. */
const fetchOldestUsablePosition = async (cluster: GaleraContext, members: string[]): Promise<number> =>
  oldestUsablePosition(await Promise.all(members.map(async (name) => wsrepStatusOf(await guestOf(cluster, name)))));

/** Checks whether a stopped member can catch up incrementally from caches that start at the given position. */
const canCatchUpIncrementally = (status: Status, from: number): boolean =>
  status.is === "down" &&
  status.data.is === "whole" &&
  isKnownUuid(status.data.uuid) &&
  status.data.seqno >= 0 &&
  status.data.seqno >= from;

/**
 * Returns the running members that can be the donor for a joining member, whose status is `status`. All of them can if
 * an incremental transfer is enough, or if all have the joiner's major version. Otherwise only the members with that
 * version can.
 */
export async function findEligibleDonors(
  cluster: GaleraContext,
  { name }: Member,
  status: Status,
  running: string[],
): Promise<string[]> {
  const joinerVersion = await installedMajorVersion(await guestOf(cluster, name));
  const versions = await Promise.all(
    running.map(async (other) => installedMajorVersion(await guestOf(cluster, other))),
  );
  const sameVersion = running.filter((_, index) => versions[index] === joinerVersion);
  if (
    sameVersion.length === running.length ||
    canCatchUpIncrementally(status, await fetchOldestUsablePosition(cluster, running))
  )
    return running;
  if (sameVersion.length === 0)
    throw new Refused(
      "cannot do a full state transfer between different major versions",
      `${name} has version ${joinerVersion}, the other members have ${[...new Set(versions)].join(", ")}, and their caches lack the writes that it missed`,
      `revert \`version\` and \`image\`, and run \`pulumi up\` to rejoin the member with its previous version. If that run reports that ${joinerVersion} has already opened the data, ${recreateMemberAdvice}`,
    );
  return sameVersion;
}

/**
 * Refuses a major upgrade of a stopped member if the other members' caches lack the writes that it missed. This is
 * checked before its server is changed.
 */
export async function refuseIfMissedWritesNotCached(
  cluster: GaleraContext,
  { name }: Member,
  status: Status,
  running: string[],
): Promise<void> {
  const versions = await Promise.all(
    running.map(async (other) => installedMajorVersion(await guestOf(cluster, other))),
  );
  if (
    running.length === 0 ||
    versions.some((version) => version === cluster.spec.options.version) ||
    canCatchUpIncrementally(status, await fetchOldestUsablePosition(cluster, running))
  )
    return;
  throw new Refused(
    "cannot upgrade a member to a new major version unless the others have cached the writes it missed",
    `${name} is down, and the other members' caches lack the writes that it missed`,
    `rejoin the member first: set \`version\` and \`image\` to match the other members, and run \`pulumi up\``,
  );
}
