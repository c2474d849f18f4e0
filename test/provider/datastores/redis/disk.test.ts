import { deepEqual, equal, match } from "node:assert/strict";
import {
  createFailedSyncCounter,
  isFirstAofRewritePending,
  describeSyncProgress,
  describeUnsavedData,
} from "../../../../provider/datastores/redis/persistence/disk";

/** A healthy replica's INFO fields, as in Redis 7.0.15, 8.0.2 and Valkey 8.1.1. */
const well = {
  master_link_status: "up",
  master_sync_in_progress: "0",
  aof_enabled: "1",
  aof_rewrite_in_progress: "0",
  aof_rewrite_scheduled: "0",
  aof_last_bgrewrite_status: "ok",
  aof_last_write_status: "ok",
};

describe("the data on a Redis server's disk", () => {
  it("are complete once a rewrite has succeeded after the last full sync", () => {
    equal(describeUnsavedData(well, "every-second", undefined), undefined);
    // The server keeps using its existing file.
    equal(describeUnsavedData({ ...well, aof_last_bgrewrite_status: "err" }, "every-second", undefined), undefined);
    equal(describeUnsavedData({ ...well, aof_rewrite_in_progress: "1" }, "every-second", undefined), undefined);
    for (const [observed, why] of [
      [{ aof_rewrite_in_progress: "1" }, /still being written/],
      // The first rewrite has failed and is about to be retried.
      [{ aof_rewrite_scheduled: "1", aof_last_bgrewrite_status: "err" }, /waiting to be written/],
      [{ aof_last_write_status: "err" }, /the last write/],
      [{ aof_enabled: "0" }, /not open yet/],
    ] as const)
      match(describeUnsavedData({ ...well, ...observed }, "always", "yes")!, why);
  });

  it("count as saved in snapshot mode unless the last snapshot failed", () => {
    const snapshots = { ...well, aof_enabled: "0", rdb_last_bgsave_status: "ok" };
    equal(describeUnsavedData(snapshots, "snapshots", undefined), undefined);
    match(
      describeUnsavedData({ ...snapshots, rdb_last_bgsave_status: "err" }, "snapshots", undefined)!,
      /snapshot failed/,
    );
  });

  it("are incomplete only during the first rewrite after a full sync, which uses a separate file", () => {
    equal(isFirstAofRewritePending({ ...well, aof_rewrite_in_progress: "1" }, "yes"), true);
    equal(isFirstAofRewritePending({ ...well, aof_rewrite_in_progress: "1" }, undefined), false);
    equal(isFirstAofRewritePending(well, "yes"), false);
    equal(isFirstAofRewritePending({ ...well, aof_rewrite_scheduled: "1" }, undefined), true);
  });
});

describe("a Redis replica's sync progress", () => {
  const syncing = { master_link_status: "down", master_sync_in_progress: "1" };

  it("is reported in bytes and is never negative, even if the primary reports no total size", () => {
    equal(describeSyncProgress(well), undefined);
    equal(
      describeSyncProgress({ ...syncing, master_sync_total_bytes: "1000", master_sync_read_bytes: "400" }),
      "the replication link is down, 600 bytes remaining",
    );
    equal(
      describeSyncProgress({
        ...syncing,
        master_sync_total_bytes: "-1",
        master_sync_read_bytes: "400",
        master_sync_left_bytes: "-401",
      }),
      "the replication link is down, 400 bytes received",
    );
    equal(
      describeSyncProgress({
        ...syncing,
        master_sync_total_bytes: "-1",
        master_sync_read_bytes: "0",
        master_sync_left_bytes: "-1",
      }),
      "the replication link is down",
    );
  });

  it("counts each sync that the primary aborts as failed", () => {
    const counts = (looks: Record<string, string>[]) => {
      const count = createFailedSyncCounter();
      return looks.map((info) => count({ master_link_status: "down", ...info }));
    };
    const at = (offset: number) => ({ slave_repl_offset: `${offset}` });
    // A Redis 7.0 replica in a sync loop: between syncs it reports the offset that the last sync reached, and during a
    // sync it reports none.
    deepEqual(
      counts([at(0), at(1), at(13163599), at(13163599), at(1), at(27558121), at(1), at(41000000)]),
      [0, 0, 1, 1, 1, 2, 2, 3],
    );
    // Losing the link after a successful sync does not count as a failed sync.
    deepEqual(counts([at(500), at(500), at(1), { ...at(500), master_link_status: "up" }]), [0, 0, 0, 0]);
    const got = (bytes: number) => ({ ...at(1), master_sync_read_bytes: `${bytes}` });
    deepEqual(counts([got(0), got(700), got(900), got(100), at(1), got(800), got(0)]), [0, 0, 0, 1, 1, 1, 2]);
  });
});
