import { waitUntil } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import {
  pollServer,
  noProgressTimeoutSeconds,
  createProgressMeter,
  waitUntilMembersPassCheck,
} from "../cluster/polling";
import { memberNameAt, queryServer, type RedisContext, type ServerView } from "../cluster/client";
import { createFailedSyncCounter, describeSyncProgress } from "../persistence/disk";
import { findSelfNode, type Node } from "../cluster/nodes";

/** Seconds to wait for a replica to learn which node is its primary. */
const failoverSeconds = 30;
/** The number of interrupted full syncs after which the wait for a replica fails. */
const maxFailedSyncs = 3;

/** Waits until a member is a replica of the node with ID `primary`. Does not wait for the data to sync. */
export const waitUntilReplicaOf = (cluster: RedisContext, guest: Guest, primary: string): Promise<void> =>
  waitUntil(
    `${guest.name} to become a replica of its shard's primary`,
    { seconds: failoverSeconds, log: guest.log },
    () =>
      pollServer(cluster, guest, ({ nodes }) => {
        const { of } = findSelfNode(nodes);
        return of === primary || `its primary is ${of ?? "not set"}`;
      }),
  );

/**
 * Waits until a member is a replica of the node with ID `primary` and has all of its data. Throws if a failover changes
 * its primary in the meantime, because the wait would never end.
 */
export async function waitUntilSynced(cluster: RedisContext, guest: Guest, primary: string): Promise<void> {
  await waitUntilReplicaOf(cluster, guest, primary);
  const checkSync = createReplicaSyncCheck(cluster, guest.name);
  await waitUntil(
    `${guest.name} to sync with its primary`,
    {
      seconds: noProgressTimeoutSeconds,
      steady: 2,
      log: guest.log,
      progress: createProgressMeter(cluster, guest.name),
    },
    () =>
      pollServer(cluster, guest, (view) => {
        const { of } = findSelfNode(view.nodes);
        if (of === primary) return checkSync(view);
        throw new Error(
          `cannot finish syncing ${guest.name}, because a failover changed its primary (now ${of ?? "none"}). Run \`pulumi up\` again to plan from the current state`,
        );
      }),
  );
}

/**
 * Waits until the replicas of a restarted primary are in sync again. `id` is the primary's node ID. Replicas that now
 * have a different primary are skipped.
 */
export async function waitForReplicasToResync(
  cluster: RedisContext,
  guest: Guest,
  id: string,
  replicas: string[],
): Promise<void> {
  const syncChecks = new Map(replicas.map((name) => [name, createReplicaSyncCheck(cluster, name)]));
  await waitUntilMembersPassCheck(cluster, replicas, guest, {
    words: `${replicas.join(", ")} to sync with ${guest.name} again`,
    check: (name, view) => findSelfNode(view.nodes).of !== id || syncChecks.get(name)!(view),
  });
}

/**
 * Returns a polling function that yields true once a replica is in sync, or else the reason why it is not. The function
 * throws if the full sync keeps restarting.
 *
 * A replica counts as in sync when its link is up and it has reached the offset that its primary had when the link came
 * up. The offset is needed because a replica that was disconnected while loading briefly shows its link as up.
 */
export function createReplicaSyncCheck(
  cluster: RedisContext,
  name: string,
): (view: ServerView) => Promise<true | string> {
  const countFailedSyncs = createFailedSyncCounter();
  let targetOffset: number | undefined;
  return async ({ info, nodes }) => {
    throwIfSyncKeepsFailing(name, countFailedSyncs(info));
    const syncProgress = describeSyncProgress(info);
    if (syncProgress !== undefined) {
      targetOffset = undefined;
      return syncProgress;
    }
    targetOffset ??= await queryPrimaryOffset(cluster, nodes);
    if (targetOffset === undefined) return "its primary does not respond";
    const bytesBehind = targetOffset - Number(info.slave_repl_offset ?? 0);
    return bytesBehind <= 0 || `it is ${bytesBehind} bytes behind its primary`;
  };
}

function throwIfSyncKeepsFailing(name: string, failedSyncs: number): void {
  if (failedSyncs < maxFailedSyncs) return;
  throw new Error(
    `cannot sync ${name}: its full sync restarted ${failedSyncs} times, because client writes overflow its primary's replication buffer. ` +
      'Raise `client-output-buffer-limit` (for example to "replica 4gb 4gb 0") and `repl-backlog-size` in `configuration`, or reduce writes during the sync. Then run `pulumi up` again',
  );
}

/** Returns the replication offset of a replica's primary, or undefined if the primary does not respond. */
async function queryPrimaryOffset(cluster: RedisContext, nodes: Node[]): Promise<number | undefined> {
  const { of } = findSelfNode(nodes);
  const primary = memberNameAt(cluster, nodes.find(({ id }) => id === of)?.address);
  if (primary === undefined) return undefined;
  const { said: view } = await queryServer(await cluster.guest(primary), cluster.authority);
  return view && Number(view.info.master_repl_offset ?? 0);
}
