import { errorMessage } from "../../../errors";
import { waitUntil } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import {
  noProgressTimeoutSeconds,
  createProgressMeter,
  queryServers,
  waitUntilMembersPassCheck,
} from "../cluster/polling";
import { runWriteCommands, queryServer, type RedisContext, type ServerView } from "../cluster/client";
import { vendorPackagesAndUser } from "../settings/configuration";
import { describeUnsavedData } from "./disk";
import { probeFirstAofRewrite } from "../observe";

/** `createDataSavedCheck` throws after this many failed AOF rewrites. */
const maxWriteFailures = 3;

/**
 * Waits until the given members have all their data on disk. In the `snapshots` persistence mode, each member takes a
 * snapshot now. Members that do not respond are skipped.
 */
export async function saveToDisk(cluster: RedisContext, members: string[], logGuest: Guest): Promise<void> {
  if (cluster.spec.options.persistence !== "snapshots") return waitUntilPersisted(cluster, members, logGuest);
  const running = [...(await queryServers(cluster, members)).keys()];
  await Promise.all(running.map(async (name) => takeSnapshot(cluster, await cluster.guest(name))));
}

/** Waits until the given members report that all their data are on disk. */
export async function waitUntilPersisted(cluster: RedisContext, members: string[], logGuest: Guest): Promise<void> {
  const diskChecks = new Map(members.map((name) => [name, createDataSavedCheck(cluster, name)]));
  await waitUntilMembersPassCheck(cluster, members, logGuest, {
    words: `${members.join(", ")} to save all data to disk`,
    check: (name, view) => diskChecks.get(name)!(view),
  });
}

/**
 * Returns a polling function that yields true once all of a server's data are on disk, or else the reason why they are
 * not. The function throws after repeated failures of the AOF rewrite.
 */
export function createDataSavedCheck(
  cluster: RedisContext,
  name: string,
): (view: ServerView) => Promise<true | string> {
  let initialCount: number | undefined;
  return async ({ info }) => {
    const why = describeUnsavedData(
      info,
      cluster.spec.options.persistence,
      await probeFirstAofRewrite(await cluster.guest(name), info),
    );
    const failures = Number(info.aof_rewrites_consecutive_failures ?? 0);
    initialCount ??= failures;
    if (why !== undefined && failures - initialCount >= maxWriteFailures)
      throw new Error(
        `${name} failed ${failures - initialCount} times to write its data to disk. If \`df -h\` on that member shows a full disk, raise \`volume.size\`. Otherwise check \`sudo journalctl -u ${vendorPackagesAndUser(cluster.spec.options).server}\`. Then run \`pulumi up\` again`,
      );
    return why ?? true;
  };
}

/** Takes a new RDB snapshot and waits until it is written. If one is already in progress, waits for it to end first. */
export async function takeSnapshot(cluster: RedisContext, guest: Guest): Promise<void> {
  const { server } = vendorPackagesAndUser(cluster.spec.options);
  /** The server's snapshot count when this snapshot started. */
  let initialCount: number | undefined;
  const check = async (): Promise<true | string> => {
    const { said: view, why } = await queryServer(guest, cluster.authority);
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
  await waitUntil(
    `${guest.name} to write a snapshot`,
    { seconds: noProgressTimeoutSeconds, log: guest.log, progress: createProgressMeter(cluster, guest.name) },
    check,
  );
}

/**
 * Starts a snapshot with BGSAVE. Returns false if the server is already writing one, such as a scheduled snapshot or
 * the RDB file for a replica's full sync.
 */
const tryStartSnapshot = (cluster: RedisContext, guest: Guest): Promise<boolean> =>
  runWriteCommands(guest, cluster.authority, [["BGSAVE", "SCHEDULE"]]).then(
    () => true,
    (error: unknown) => {
      if (errorMessage(error).includes("already in progress")) return false;
      throw error;
    },
  );
