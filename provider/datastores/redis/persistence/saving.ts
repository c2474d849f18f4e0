import { reason } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { idleSeconds, progressOf, viewsOf, waitForAll } from "../cluster/answering";
import { tell, viewOf, type Redis, type Said } from "../cluster/client";
import { vendorOf } from "../settings/configuration";
import { unsaved } from "./disk";
import { rewritesFirst } from "../observe";

/** The number of failed AOF rewrites after which a wait for the disk fails. */
const maxWriteFailures = 3;

/**
 * Waits until the given members have all their data on disk. With `snapshots`, each takes a snapshot now. Members that
 * do not respond are skipped.
 */
export async function saveAll(cluster: Redis, members: string[], logGuest: Guest): Promise<void> {
  if (cluster.spec.options.persistence !== "snapshots") return waitForDisks(cluster, members, logGuest);
  const running = [...(await viewsOf(cluster, members)).keys()];
  await Promise.all(running.map(async (name) => makeSnapshot(cluster, await cluster.guest(name))));
}

/** Waits until the given members report that all their data are on disk. */
export async function waitForDisks(cluster: Redis, members: string[], logGuest: Guest): Promise<void> {
  const diskChecks = new Map(members.map((name) => [name, watchDisk(cluster, name)]));
  await waitForAll(cluster, members, logGuest, {
    words: `${members.join(", ")} to save all data to disk`,
    check: (name, view) => diskChecks.get(name)!(view),
  });
}

/**
 * Returns a check that reports why a server's data are not all on disk yet. The check throws after repeated write
 * failures.
 */
export function watchDisk(cluster: Redis, name: string): (view: Said) => Promise<true | string> {
  let initialCount: number | undefined;
  return async ({ info }) => {
    const why = unsaved(info, cluster.spec.options.persistence, await rewritesFirst(await cluster.guest(name), info));
    const failures = Number(info.aof_rewrites_consecutive_failures ?? 0);
    initialCount ??= failures;
    if (why !== undefined && failures - initialCount >= maxWriteFailures)
      throw new Error(
        `${name} failed ${failures - initialCount} times to write its data to disk. If \`df -h\` on that member shows a full disk, raise \`volume.size\`. Otherwise check \`sudo journalctl -u ${vendorOf(cluster.spec.options).server}\`. Then run \`pulumi up\` again`,
      );
    return why ?? true;
  };
}

/** Takes a snapshot and waits until it is written. A snapshot that was already in progress does not count. */
export async function makeSnapshot(cluster: Redis, guest: Guest): Promise<void> {
  const { server } = vendorOf(cluster.spec.options);
  /** The server's snapshot count when this snapshot started. */
  let initialCount: number | undefined;
  const check = async (): Promise<true | string> => {
    const { said: view, why } = await viewOf(guest, cluster.authority);
    if (!view) return why;
    const { rdb_bgsave_in_progress: running, rdb_last_bgsave_status: lastStatus, rdb_saves: saves = "0" } = view.info;
    if (running === "1") return "a snapshot is being written";
    if (initialCount === undefined) {
      if (!(await tryStartSnapshot(cluster, guest))) return "a snapshot is being written";
      initialCount = Number(saves);
      return "the snapshot has started";
    }
    if (lastStatus === "err")
      throw new Error(
        `${guest.name} failed to write a snapshot. Check \`sudo journalctl -u ${server}\` on that member`,
      );
    return Number(saves) > initialCount || "the snapshot has started";
  };
  await eventually(
    `${guest.name} to write a snapshot`,
    { seconds: idleSeconds, log: guest.log, progress: progressOf(cluster, guest.name) },
    check,
  );
}

/**
 * Starts a snapshot. Returns false if the server is already writing one, because of its `save` setting or for a
 * replica.
 */
const tryStartSnapshot = (cluster: Redis, guest: Guest): Promise<boolean> =>
  tell(guest, cluster.authority, [["BGSAVE", "SCHEDULE"]]).then(
    () => true,
    (error: unknown) => {
      if (reason(error).includes("already in progress")) return false;
      throw error;
    },
  );
