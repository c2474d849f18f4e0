import type { Guest } from "../../../guest/guest";
import { names } from "../../../planning/spec";
import { waitForAgreement } from "../cluster/agreement";
import { viewsOf, type Views } from "../cluster/answering";
import { tell, type Command, type Redis } from "../cluster/client";
import { former } from "../slots/move";
import { hasFailed, isSelf, selfOf } from "../cluster/nodes";
import { straysOf } from "../slots/strays";

/**
 * Takes away what cuts have left in the members' tables, and waits until they agree. A slot of which keys have been
 * moved already stays on its way: the next plan moves the rest. While a member does not answer nobody knows which node
 * it is, and which keys have come to it: nothing is taken away then. The member that gave them would say that there are
 * none, instead of where they are.
 */
export async function tidied(cluster: Redis, teller: Guest): Promise<void> {
  await former(cluster);
  const members = names(cluster.spec);
  const views = await viewsOf(cluster, members);
  const found = await Promise.all(
    [...views].map(async ([name, { nodes }]) => straysOf(await cluster.guest(name), cluster.authority, selfOf(nodes))),
  );
  const strays = found.flat();
  if (views.size === members.length) {
    await endMoves(cluster, views, strays);
    await forgetFailed(cluster, views);
  }
  await waitForAgreement(cluster, members, teller, strays.length > 0 ? "in" : "exactly");
}

/** Takes slots off their way, but for `strays`, of which keys have been moved already. */
async function endMoves(cluster: Redis, views: Views, strays: number[]): Promise<void> {
  for (const [name, { nodes }] of views) {
    const { open, of } = selfOf(nodes);
    const done = open.filter(({ slot }) => !strays.includes(slot));
    // What a replica says of slots on their way is its primary's word.
    if (done.length > 0 && of === undefined)
      await tell(
        await cluster.guest(name),
        cluster.authority,
        done.map(({ slot }): Command => ["CLUSTER", "SETSLOT", slot, "STABLE"]),
      );
  }
}

/** Has all members forget the nodes that have failed, own nothing and are no members. */
async function forgetFailed(cluster: Redis, views: Views): Promise<void> {
  const ids = [...views.values()].map(({ id }) => id);
  const gone = [...views.values()]
    .flatMap(({ nodes }) => nodes)
    .filter((node) => !ids.includes(node.id) && hasFailed(node) && node.slots === "");
  for (const id of new Set(gone.map((node) => node.id))) await forget(cluster, views, id);
}

/** Has all that know a node forget it, but for itself. All at once: one that still knows it would tell the others again. */
export async function forget(cluster: Redis, views: Views, id: string): Promise<void> {
  const knowing = [...views].filter(([, { nodes }]) => nodes.some((node) => node.id === id && !isSelf(node)));
  await Promise.all(
    knowing.map(async ([name]) => tell(await cluster.guest(name), cluster.authority, [["CLUSTER", "FORGET", id]])),
  );
}
