import { CommandFailed, errorMessage, Refused } from "../../../errors";
import { parseMajorVersion, readInstalledVersion } from "../../../guest/packages";
import { adviceOnRecreatingMember } from "../../../planning/remedies";
import { isOlderVersion } from "../../../planning/versions";
import type { Member } from "../../../planning/spec";
import type { GaleraContext } from "../actions/gates";
import { isNonZeroUuid, type Status } from "../status";
import { executeSqlAsRoot, querySqlAsRoot, wsrepStatusOf, type WsrepStatus } from "../sql";
import { connectToMember, connectToOtherMembers, type GaleraGuest } from "../guest";

/** The expected downtime, in seconds, for rebuilding a member's server and installing its packages. */
const rebuildSeconds = 900;
/** An upgrade from an older MariaDB version to this one, or to a later one, copies every system-versioned table. */
const firstVersionThatCopiesTables = "11.5";
/** The assumed speed at which a busy machine copies tables during an upgrade. */
const copyBytesPerSecond = 10 * 2 ** 20;

/** Returns the size in bytes of a member's write-set cache (Galera parameters: gcache.size). */
async function cacheSizeBytes(guest: GaleraGuest): Promise<number> {
  const options = await querySqlAsRoot(guest, "SHOW GLOBAL VARIABLES LIKE 'wsrep_provider_options'");
  const [, size = "0", unit = ""] = /gcache\.size = (\d+)([KMGT]?)/.exec(options) ?? [];
  return Number(size) * 1024 ** ["", ..."KMGT"].indexOf(unit);
}

/**
 * The fraction of the gcache that Galera does not use for incremental transfers (IST). It skips the oldest writes,
 * because they may be purged before they are sent (`group_find_ist_donor` in gcs_group.cpp).
 */
const reservedFraction = 1 / 128;
/** The upper limit on the number of writes that `reservedFraction` excludes. */
const maxReservedWrites = 2 ** 20;

/** Returns the lowest seqno from which a joiner can get an incremental transfer (IST) from these members. */
function oldestUsablePosition(views: (WsrepStatus | undefined)[]): number {
  const lowest = Math.min(...views.map((view) => Number(view?.local_cached_downto ?? Infinity)));
  const last = Math.max(...views.map((view) => Number(view?.last_committed ?? 0)));
  return lowest + Math.min(Math.max(0, Math.floor((last - lowest) * reservedFraction)), maxReservedWrites);
}

/** How many writes the running members can keep in their gcache for a member that is stopped. */
interface CacheCapacity {
  /** The number of recent writes that are cached now. */
  writes: number;
  /** How many seconds a write stays in the gcache, at the current write rate. */
  seconds: number;
  /** The current write rate, in bytes per second. */
  bytesPerSecond: number;
}

/** Measures the gcache capacity of all members except the named one. Returns undefined if none of them responds. */
async function measureCacheCapacity(cluster: GaleraContext, name: string): Promise<CacheCapacity | undefined> {
  const guests = await connectToOtherMembers(cluster, name);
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
 * Logs how long a member can be down and still catch up from the gcache of the other members. After that time it needs
 * a full state transfer. A failed measurement is only logged.
 */
export async function logGcacheCapacity(cluster: GaleraContext, { name }: Member): Promise<void> {
  const { log } = await connectToMember(cluster, name);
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
  const installed =
    version === undefined ? undefined : await installedMajorVersion(await connectToMember(cluster, name));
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
  const bytes = await executeSqlAsRoot(
    guest,
    "SELECT COALESCE(SUM(DATA_LENGTH + INDEX_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_TYPE = 'SYSTEM VERSIONED'",
  );
  return Math.ceil(Number(bytes) / copyBytesPerSecond);
}

/**
 * Refuses to stop a member for a major upgrade if the gcache of the other members may be too small for the writes that
 * it will miss. The member would then need a full state transfer across major versions, which is not supported.
 */
export async function refuseIfGcacheTooSmall(cluster: GaleraContext, { name }: Member): Promise<void> {
  const copySeconds = await estimateTableCopySeconds(
    await connectToMember(cluster, name),
    cluster.spec.options.version!,
  );
  const downtimeSeconds = rebuildSeconds + copySeconds;
  const capacity = await measureCacheCapacity(cluster, name);
  if (!capacity || capacity.seconds >= downtimeSeconds) return;
  const rule = "cannot upgrade a member to a new major version unless the others can cache the writes it will miss";
  if (capacity.writes <= 0)
    throw new Refused(
      rule,
      "the other members have no cached writes",
      "make a few writes to the database, because a member cannot catch up from an empty cache. Then run `pulumi up` again. To cancel the upgrade, revert `version` and `image`",
    );
  const copyNote = copySeconds > 0 ? `, including ${copySeconds} s to copy its system-versioned tables` : "";
  const requiredMiB = Math.ceil((capacity.bytesPerSecond * downtimeSeconds) / 2 ** 20);
  throw new Refused(
    rule,
    `their caches hold ${Math.round(capacity.seconds)} s of writes at the current rate, but the member may be down for ${downtimeSeconds} s${copyNote}`,
    `retry at a time with fewer writes. Or revert \`version\` and \`image\`, set \`gcacheSize\` to at least ${requiredMiB}M, and run \`pulumi up\`, which restarts the members one at a time. Then retry the upgrade`,
  );
}

/** Queries these members for the lowest seqno from which they can still send an incremental transfer (IST). */
const fetchOldestUsablePosition = async (cluster: GaleraContext, members: string[]): Promise<number> =>
  oldestUsablePosition(
    await Promise.all(members.map(async (name) => wsrepStatusOf(await connectToMember(cluster, name)))),
  );

/**
 * Checks whether a stopped member can catch up by an incremental transfer (IST). `from` is the oldest seqno that the
 * donors can still send.
 */
const canCatchUpIncrementally = (status: Status, from: number): boolean =>
  status.is === "down" &&
  status.data.is === "whole" &&
  isNonZeroUuid(status.data.uuid) &&
  status.data.seqno >= 0 &&
  status.data.seqno >= from;

/**
 * Returns the running members that can be the donor for a joining member. `status` is the status of the joiner.
 *
 * Any member can send an incremental transfer (IST). A full state transfer (SST) needs a donor with the joiner's major
 * version. Refuses if the joiner needs an SST and there is no such donor.
 */
export async function findEligibleDonors(
  cluster: GaleraContext,
  { name }: Member,
  status: Status,
  running: string[],
): Promise<string[]> {
  const joinerVersion = await installedMajorVersion(await connectToMember(cluster, name));
  const versions = await Promise.all(
    running.map(async (other) => installedMajorVersion(await connectToMember(cluster, other))),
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
      `revert \`version\` and \`image\`, and run \`pulumi up\` to rejoin the member with its previous version. If that run refuses to downgrade the member because version ${joinerVersion} has already opened its data, ${adviceOnRecreatingMember}`,
    );
  return sameVersion;
}

/**
 * Refuses a major upgrade of a stopped member if the writes that it missed are no longer in any other member's gcache.
 * This check runs before the member's server is changed.
 */
export async function refuseIfMissedWritesNotCached(
  cluster: GaleraContext,
  { name }: Member,
  status: Status,
  running: string[],
): Promise<void> {
  const versions = await Promise.all(
    running.map(async (other) => installedMajorVersion(await connectToMember(cluster, other))),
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
