import type { Guest } from "../../../guest/guest";
import { memberNamesOf } from "../../../planning/spec";
import { waitForClusterAgreement } from "../cluster/agreement";
import { queryServers, type ServerViews } from "../cluster/polling";
import { runWriteCommands, type Command, type RedisContext } from "../cluster/client";
import { waitForRunningSlotMove } from "../slots/move";
import { isNodeFailed, hasMyselfFlag, findSelfNode } from "../cluster/nodes";
import { findSlotsWithStrayKeys } from "../slots/strayKeys";

/**
 * Cleans up after interrupted runs, then waits until the members agree on the cluster state.
 *
 * - Clears the migrating or importing flag of slots whose migration was interrupted. A slot keeps its flag if some of
 *   its keys are already on the target, so that the next `pulumi up` finishes that migration.
 * - Runs `CLUSTER FORGET` for failed nodes that are not members.
 */
export async function cleanUpClusterState(cluster: RedisContext, logGuest: Guest): Promise<void> {
  await waitForRunningSlotMove(cluster);
  const members = memberNamesOf(cluster.spec);
  const views = await queryServers(cluster, members);
  const straysByMember = await Promise.all(
    [...views].map(async ([name, { nodes }]) =>
      findSlotsWithStrayKeys(await cluster.guest(name), cluster.authority, findSelfNode(nodes)),
    ),
  );
  const strays = straysByMember.flat();
  // Clean up only if every member responds. An unresponsive member's node ID is unknown, and it may have received keys.
  // If their slot were set to stable, the source would report those keys as missing instead of redirecting clients.
  if (views.size === members.length) {
    await closeOpenSlots(cluster, views, strays);
    await forgetFailedNodes(cluster, views);
  }
  await waitForClusterAgreement(cluster, members, logGuest, strays.length > 0 ? "in" : "exactly");
}

/**
 * Runs `CLUSTER SETSLOT STABLE` for every slot that is marked as migrating or importing. `strays` lists the slots to
 * skip: those with keys that have already reached the target.
 */
async function closeOpenSlots(cluster: RedisContext, views: ServerViews, strays: number[]): Promise<void> {
  for (const [name, { nodes }] of views) {
    const { open, of } = findSelfNode(nodes);
    const closable = open.filter(({ slot }) => !strays.includes(slot));
    // A replica's open slots are only a copy of its primary's.
    if (closable.length > 0 && of === undefined)
      await runWriteCommands(
        await cluster.guest(name),
        cluster.authority,
        closable.map(({ slot }): Command => ["CLUSTER", "SETSLOT", slot, "STABLE"]),
      );
  }
}

/** Runs `CLUSTER FORGET` for each failed node that owns no slots and is not a member. */
async function forgetFailedNodes(cluster: RedisContext, views: ServerViews): Promise<void> {
  const ids = [...views.values()].map(({ id }) => id);
  const failedNodes = [...views.values()]
    .flatMap(({ nodes }) => nodes)
    .filter((node) => !ids.includes(node.id) && isNodeFailed(node) && node.slots === "");
  for (const id of new Set(failedNodes.map((node) => node.id))) await forgetNodeOnAllMembers(cluster, views, id);
}

/**
 * Runs `CLUSTER FORGET` for a node on every other member that knows it. The commands run in parallel, because a member
 * that still knew the node would reintroduce it through gossip.
 */
export async function forgetNodeOnAllMembers(cluster: RedisContext, views: ServerViews, id: string): Promise<void> {
  const membersThatKnowNode = [...views].filter(([, { nodes }]) =>
    nodes.some((node) => node.id === id && !hasMyselfFlag(node)),
  );
  await Promise.all(
    membersThatKnowNode.map(async ([name]) =>
      runWriteCommands(await cluster.guest(name), cluster.authority, [["CLUSTER", "FORGET", id]]),
    ),
  );
}
