import { reason } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { idleSeconds, progressOf, viewsOf, waitForAll } from "../cluster/answering";
import { tell, viewOf, type Redis, type Said } from "../cluster/client";
import { vendorOf } from "../settings/configuration";
import { unsaved } from "./disk";
import { rewritesFirst } from "../observe";

/** The number of failed AOF rewrites after which a wait for the disk fails. */
const mostFailures = 3;

/**
 * Waits until the given members have all their data on disk. With `snapshots`, each takes a snapshot now. Members that
 * do not respond are skipped.
 */
export async function saveAll(cluster: Redis, members: string[], teller: Guest): Promise<void> {
  if (cluster.spec.options.persistence !== "snapshots") return waitForDisks(cluster, members, teller);
  const running = [...(await viewsOf(cluster, members)).keys()];
  await Promise.all(running.map(async (name) => makeSnapshot(cluster, await cluster.guest(name))));
}

/** Waits until the given members report that all their data are on disk. */
export async function waitForDisks(cluster: Redis, members: string[], teller: Guest): Promise<void> {
  const disks = new Map(members.map((name) => [name, watchDisk(cluster, name)]));
  await waitForAll(cluster, members, teller, {
    words: `${members.join(", ")} to save all data to disk`,
    check: (name, said) => disks.get(name)!(said),
  });
}

/**
 * Returns a check that reports why a server's data are not all on disk yet. The check throws after repeated write
 * failures.
 */
export function watchDisk(cluster: Redis, name: string): (said: Said) => Promise<true | string> {
  let before: number | undefined;
  return async ({ info }) => {
    const why = unsaved(info, cluster.spec.options.persistence, await rewritesFirst(await cluster.guest(name), info));
    const failures = Number(info.aof_rewrites_consecutive_failures ?? 0);
    before ??= failures;
    if (why !== undefined && failures - before >= mostFailures)
      throw new Error(
        `${name} failed ${failures - before} times to write its data to disk. If \`df -h\` on that member shows a full disk, raise \`volume.size\`. Otherwise check \`sudo journalctl -u ${vendorOf(cluster.spec.options).server}\`. Then run \`pulumi up\` again`,
      );
    return why ?? true;
  };
}

/** Takes a snapshot and waits until it is written. A snapshot that was already in progress does not count. */
export async function makeSnapshot(cluster: Redis, guest: Guest): Promise<void> {
  const { server } = vendorOf(cluster.spec.options);
  /** The server's snapshot count when this snapshot started. */
  let before: number | undefined;
  const check = async (): Promise<true | string> => {
    const { said, why } = await viewOf(guest, cluster.authority);
    if (!said) return why;
    const { rdb_bgsave_in_progress: running, rdb_last_bgsave_status: last, rdb_saves: saves = "0" } = said.info;
    if (running === "1") return "a snapshot is being written";
    if (before === undefined) {
      if (!(await beginsSnapshot(cluster, guest))) return "a snapshot is being written";
      before = Number(saves);
      return "the snapshot has started";
    }
    if (last === "err")
      throw new Error(
        `${guest.name} failed to write a snapshot. Check \`sudo journalctl -u ${server}\` on that member`,
      );
    return Number(saves) > before || "the snapshot has started";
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
const beginsSnapshot = (cluster: Redis, guest: Guest): Promise<boolean> =>
  tell(guest, cluster.authority, [["BGSAVE", "SCHEDULE"]]).then(
    () => true,
    (error: unknown) => {
      if (reason(error).includes("already in progress")) return false;
      throw error;
    },
  );
