import type { Guest } from "../../../guest/guest";
import { memberNamesOf } from "../../../planning/spec";
import { waitForAgreement } from "../cluster/agreement";
import { queryServers, type ServerViews } from "../cluster/polling";
import { runWriteCommands, type Command, type RedisContext } from "../cluster/client";
import { waitForEarlierMove } from "../slots/move";
import { hasFailed, isSelf, findSelfNode } from "../cluster/nodes";
import { findStraySlots } from "../slots/strayKeys";

/**
 * Clears the open slots and failed nodes that interrupted runs left behind, and waits until the members agree. A slot
 * with keys that have already moved stays open, and the next plan moves the rest.
 *
 * Nothing is cleared while a member does not respond, because its node ID and the keys that it received are unknown.
 * The source would then report those keys as missing instead of redirecting clients to them.
 */
export async function cleanUpClusterState(cluster: RedisContext, logGuest: Guest): Promise<void> {
  await waitForEarlierMove(cluster);
  const members = memberNamesOf(cluster.spec);
  const views = await queryServers(cluster, members);
  const straysByMember = await Promise.all(
    [...views].map(async ([name, { nodes }]) =>
      findStraySlots(await cluster.guest(name), cluster.authority, findSelfNode(nodes)),
    ),
  );
  const strays = straysByMember.flat();
  if (views.size === members.length) {
    await closeOpenSlots(cluster, views, strays);
    await forgetFailedNodes(cluster, views);
  }
  await waitForAgreement(cluster, members, logGuest, strays.length > 0 ? "in" : "exactly");
}

/** Marks the open slots as stable, except for `strays`, which have keys that were already moved. */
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

/** Makes all members forget the failed nodes that own no slots and are not members. */
async function forgetFailedNodes(cluster: RedisContext, views: ServerViews): Promise<void> {
  const ids = [...views.values()].map(({ id }) => id);
  const failedNodes = [...views.values()]
    .flatMap(({ nodes }) => nodes)
    .filter((node) => !ids.includes(node.id) && hasFailed(node) && node.slots === "");
  for (const id of new Set(failedNodes.map((node) => node.id))) await forgetNode(cluster, views, id);
}

/**
 * Makes all other members forget a node. They do so in parallel, because a member that still knew the node would gossip
 * it back.
 */
export async function forgetNode(cluster: RedisContext, views: ServerViews, id: string): Promise<void> {
  const membersThatKnowNode = [...views].filter(([, { nodes }]) =>
    nodes.some((node) => node.id === id && !isSelf(node)),
  );
  await Promise.all(
    membersThatKnowNode.map(async ([name]) =>
      runWriteCommands(await cluster.guest(name), cluster.authority, [["CLUSTER", "FORGET", id]]),
    ),
  );
}
