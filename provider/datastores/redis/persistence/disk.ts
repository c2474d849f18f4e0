import type { Options } from "../options";

export type Info = Record<string, string | undefined>;

/**
 * A shell command: says `first=yes` while a server writes the first append-only file after a full sync. That alone has
 * a file of this name beside it. `data` is a shell word, the data directory.
 */
export const firstRewrite = (data: string): string =>
  `[ -z "$(ls -d "${data}"/appendonlydir/temp-*.incr 2>/dev/null)" ] || echo first=yes`;

/**
 * Whether what a server has in memory is on its disk only once its first rewrite after a full sync has ended. `first`:
 * what the guest says of that file.
 */
export const isFirstRewrite = (info: Info, first: string | undefined): boolean =>
  info.aof_rewrite_scheduled === "1" || (info.aof_rewrite_in_progress === "1" && first === "yes");

/**
 * Says why a server's disk may lack what it has in memory; undefined where it has all. After a full sync the
 * append-only file stays the former one until a first rewrite has ended, which takes minutes for 50 GB, and the link is
 * up from its beginning. One that fails is scheduled anew at once. Any other one is nothing to wait for: with many
 * writes somebody is always at one, and the former file has all until it ends (Redis: `aof.c`, startAppendOnly and
 * AOF_WAIT_REWRITE). `first`: what the guest says of that file.
 */
export function unsaved(
  info: Info,
  persistence: Options["persistence"],
  first: string | undefined,
): string | undefined {
  if (persistence === "snapshots")
    return info.rdb_last_bgsave_status === "err" ? "the last snapshot failed" : undefined;
  if (info.aof_enabled !== "1") return "the append-only file is not open yet";
  if (isFirstRewrite(info, first)) {
    const state = info.aof_rewrite_in_progress === "1" ? "being" : "to be";
    return `the data are in memory and still ${state} written to the disk`;
  }
  return info.aof_last_write_status === "ok" ? undefined : "the last write to the append-only file failed";
}

/**
 * How far a replica is with its primary's data, in words; undefined where it has them and follows. Without a disk
 * between them the primary tells no size (INFO: master_sync_total_bytes).
 */
export function linkOf(info: Info): string | undefined {
  if (info.master_link_status === "up" && info.master_sync_in_progress !== "1") return undefined;
  const total = Number(info.master_sync_total_bytes ?? -1);
  const received = Number(info.master_sync_read_bytes ?? 0);
  const link = `its link is ${info.master_link_status}`;
  if (total > 0) return `${link}, ${Math.max(0, total - received)} bytes to come`;
  return received > 0 ? `${link}, ${received} bytes have come` : link;
}

/**
 * Counts how often a replica loses its primary once it has read, or reads, the whole of its data: the primary cuts off
 * one for which it would have to keep too much, and the sync begins again. Told what `INFO replication` says at each
 * look. While its link is down a replica's offset is where its last sync brought it, so each that was in vain shows as
 * a greater one.
 */
export function countCuts(): (info: Info) => number {
  let cuts = 0;
  let furthest: number | undefined;
  let received = 0;
  return (info) => {
    if (info.master_link_status === "up") return cuts;
    const offset = Number(info.slave_repl_offset ?? 0);
    const now = Number(info.master_sync_read_bytes ?? received);
    const hasRead = furthest !== undefined && offset > Math.max(furthest, 1);
    if (hasRead || now < received) cuts += 1;
    furthest = Math.max(furthest ?? 0, offset);
    received = hasRead ? 0 : now;
    return cuts;
  };
}
