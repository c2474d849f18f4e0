import type { Options } from "../options";

export type InfoFields = Record<string, string | undefined>;

/**
 * Returns a shell command that prints `first=yes` during the first AOF rewrite after a full sync. Only that rewrite
 * creates a `temp-*.incr` file. `data` is the data directory, as a shell word.
 */
export const detectFirstAofRewriteScript = (data: string): string =>
  `[ -z "$(ls -d "${data}"/appendonlydir/temp-*.incr 2>/dev/null)" ] || echo first=yes`;

/**
 * Returns whether the first AOF rewrite after a full sync is scheduled or running. Until that rewrite ends, the synced
 * data are only in memory. `first` is the result of `probeFirstAofRewrite`.
 */
export const isFirstAofRewritePending = (info: InfoFields, first: string | undefined): boolean =>
  info.aof_rewrite_scheduled === "1" || (info.aof_rewrite_in_progress === "1" && first === "yes");

/**
 * Returns the reason why a server's disk may lack data that are in memory, or undefined if everything is saved. `first`
 * is the result of `probeFirstAofRewrite`.
 *
 * After a full sync, the append-only file is outdated until the first AOF rewrite ends. That takes minutes for 50 GB,
 * although the replication link is already up. If that rewrite fails, Redis reschedules it at once.
 *
 * Later rewrites do not count as unsaved data, because the old file stays complete while they run (Redis: `aof.c`,
 * startAppendOnly and AOF_WAIT_REWRITE). Waiting for them might never end: under heavy writes, some member is always
 * rewriting.
 */
export function describeUnsavedData(
  info: InfoFields,
  persistence: Options["persistence"],
  first: string | undefined,
): string | undefined {
  if (persistence === "snapshots")
    return info.rdb_last_bgsave_status === "err" ? "the last snapshot failed" : undefined;
  if (info.aof_enabled !== "1") return "the append-only file is not open yet";
  if (isFirstAofRewritePending(info, first)) {
    const state = info.aof_rewrite_in_progress === "1" ? "still being" : "waiting to be";
    return `the data in memory are ${state} written to disk`;
  }
  return info.aof_last_write_status === "ok" ? undefined : "the last write to the append-only file failed";
}

/**
 * Describes a replica's sync progress, or returns undefined if it is in sync. With diskless replication the total size
 * is unknown (INFO: master_sync_total_bytes).
 */
export function describeSyncProgress(info: InfoFields): string | undefined {
  if (info.master_link_status === "up" && info.master_sync_in_progress !== "1") return undefined;
  const total = Number(info.master_sync_total_bytes ?? -1);
  const received = Number(info.master_sync_read_bytes ?? 0);
  const link = `the replication link is ${info.master_link_status}`;
  if (total > 0) return `${link}, ${Math.max(0, total - received)} bytes remaining`;
  return received > 0 ? `${link}, ${received} bytes received` : link;
}

/**
 * Returns a function that counts a replica's failed full syncs. Call it with the result of `INFO replication` at each
 * poll.
 *
 * A full sync fails and starts over when the replica's output buffer on the primary overflows. The replica shows this
 * in one of two ways: its offset rises while its link is still down, or its count of received bytes drops.
 */
export function createFailedSyncCounter(): (info: InfoFields) => number {
  let failedSyncs = 0;
  let highestOffset: number | undefined;
  let received = 0;
  return (info) => {
    if (info.master_link_status === "up") return failedSyncs;
    const offset = Number(info.slave_repl_offset ?? 0);
    const receivedNow = Number(info.master_sync_read_bytes ?? received);
    const hasLoadedSync = highestOffset !== undefined && offset > Math.max(highestOffset, 1);
    if (hasLoadedSync || receivedNow < received) failedSyncs += 1;
    highestOffset = Math.max(highestOffset ?? 0, offset);
    received = hasLoadedSync ? 0 : receivedNow;
    return failedSyncs;
  };
}
