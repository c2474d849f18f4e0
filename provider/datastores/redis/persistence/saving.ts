import { reason } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { idleSeconds, progressOf, viewsOf, waitForAll } from "../cluster/answering";
import { tell, viewOf, type Redis, type Said } from "../cluster/client";
import { vendorOf } from "../settings/configuration";
import { unsaved } from "./disk";
import { rewritesFirst } from "../observe";

/** So often a server may fail to write its data while it is waited for. */
const mostFailures = 3;

/**
 * Waits until all that these members have in memory lies on their disks. With `snapshots` each makes one now. One that
 * answers nobody is not waited for.
 */
export async function saveAll(cluster: Redis, members: string[], teller: Guest): Promise<void> {
  if (cluster.spec.options.persistence !== "snapshots") return waitForDisks(cluster, members, teller);
  const running = [...(await viewsOf(cluster, members)).keys()];
  await Promise.all(running.map(async (name) => makeSnapshot(cluster, await cluster.guest(name))));
}

/** Waits until all that these members have in memory lies on their disks. */
export async function waitForDisks(cluster: Redis, members: string[], teller: Guest): Promise<void> {
  const disks = new Map(members.map((name) => [name, watchDisk(cluster, name)]));
  await waitForAll(cluster, members, teller, {
    words: `${members.join(", ")} to have all data on the disk`,
    check: (name, said) => disks.get(name)!(said),
  });
}

/**
 * Makes a check that says at each look why a server's disk lacks something yet. It throws once the server fails to
 * write its data again and again.
 */
export function watchDisk(cluster: Redis, name: string): (said: Said) => Promise<true | string> {
  let before: number | undefined;
  return async ({ info }) => {
    const why = unsaved(info, cluster.spec.options.persistence, await rewritesFirst(await cluster.guest(name), info));
    const failures = Number(info.aof_rewrites_consecutive_failures ?? 0);
    before ??= failures;
    if (why !== undefined && failures - before >= mostFailures)
      throw new Error(
        `${name} could not write its data to its disk, ${failures - before} times while that was waited for. Make room where \`df -h\` there shows a full disk, with a larger \`volume.size\`, or see \`sudo journalctl -u ${vendorOf(cluster.spec.options).server}\` there; then run \`pulumi up\` again`,
      );
    return why ?? true;
  };
}

/** Has a server write a snapshot, and waits for it: one that was begun before this was asked does not count. */
export async function makeSnapshot(cluster: Redis, guest: Guest): Promise<void> {
  const { server } = vendorOf(cluster.spec.options);
  /** How many it had written when it began this one. */
  let before: number | undefined;
  const check = async (): Promise<true | string> => {
    const { said, why } = await viewOf(guest, cluster.authority);
    if (!said) return why;
    const { rdb_bgsave_in_progress: running, rdb_last_bgsave_status: last, rdb_saves: saves = "0" } = said.info;
    if (running === "1") return "one is being written";
    if (before === undefined) {
      if (!(await beginsSnapshot(cluster, guest))) return "one is being written";
      before = Number(saves);
      return "it is begun";
    }
    if (last === "err")
      throw new Error(`${guest.name} could not write a snapshot: see \`sudo journalctl -u ${server}\` there`);
    return Number(saves) > before || "it is begun";
  };
  await eventually(
    `${guest.name} to have a snapshot`,
    { seconds: idleSeconds, log: guest.log, progress: progressOf(cluster, guest.name) },
    check,
  );
}

/**
 * Has a server begin a snapshot, and says whether it does. While it writes one, by its setting `save` or for a replica,
 * it refuses another.
 */
const beginsSnapshot = (cluster: Redis, guest: Guest): Promise<boolean> =>
  tell(guest, cluster.authority, [["BGSAVE", "SCHEDULE"]]).then(
    () => true,
    (error: unknown) => {
      if (reason(error).includes("already in progress")) return false;
      throw error;
    },
  );
