import { Refused } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { isDown } from "../../../guest/unit";
import { isHeld } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { Step } from "../../../planning/step";
import { names } from "../../../planning/spec";
import { waitForAgreement } from "../cluster/agreement";
import { viewsOf, type Views } from "../cluster/answering";
import { addressOf, memberAt, viewOf, type Redis } from "../cluster/client";
import { selfOf, type Node } from "../cluster/nodes";
import { unitState } from "../observe";
import type { Action } from "../plan";
import { othersOfShard } from "../shards";
import { straysOf } from "../slots/strays";

/** A member that is to stop, and the step in which it does. */
export interface Stop {
  cluster: Redis;
  guest: Guest;
  step: Step<Action>;
}

const planAgain = "run `pulumi up` again: it plans from what it then sees";

/**
 * Refuses to restart a primary while another of its shard could serve. The plan has that one take over first; but a
 * failover since the plan was made may have given the member its slots back, so who is primary is read again.
 *
 * It does not matter in what state the other one is: one that does not have all data yet would take over with less
 * while this one is away. A member that answered nobody is restarted because of that, also as the primary: only one
 * that has all data keeps it from that.
 */
export async function refuseIfPrimary({ cluster, guest, step }: Stop): Promise<Views> {
  const views = await viewsOf(cluster, allMemberNames(cluster));
  const own = views.get(guest.name);
  if (!own || selfOf(own.nodes).slots === "") return views;
  const known = othersOfShard(names(cluster.spec), guest.name).filter((name) =>
    own.nodes.some(({ address }) => address === addressOf(cluster, name)),
  );
  const followers = followersOf(own.id, views);
  const [heir] = step.argument === "silent" ? followers : [...followers, ...known];
  if (heir === undefined) return views;
  throw new Refused(
    "a primary is restarted once another of its shard has taken over",
    `${guest.name} is the primary, and ${heir} is not: a failover came between`,
    planAgain,
  );
}

/** The members that have a link to the primary with this id, of those that answer. */
export const followersOf = (id: string, views: Views): string[] =>
  [...views]
    .filter(([, { nodes, info }]) => selfOf(nodes).of === id && info.master_link_status === "up")
    .map(([name]) => name);

/**
 * Refuses to stop members side by side of which one follows another: a failover came between. Before the first member
 * is stopped of a cluster that runs, all have to be in it and to agree.
 */
export async function refuseIfFollowed({ cluster, guest, step }: Stop): Promise<void> {
  let views = await viewsOf(cluster, allMemberNames(cluster));
  const held = await Promise.all(allMemberNames(cluster).map(async (name) => isHeld(await cluster.guest(name))));
  if (views.size > 0 && !held.includes(true))
    views = await waitForAgreement(cluster, names(cluster.spec), guest, "exactly");
  const stopping = [...views].filter(([name]) => step.on.includes(name));
  const followers = stopping.flatMap(([name, { nodes }]) => {
    const primary = stopping.find(([, { id }]) => id === selfOf(nodes).of);
    return primary ? [`${name} follows ${primary[0]}`] : [];
  });
  if (followers.length === 0) return;
  throw new Refused(
    "a primary stops once nobody follows it",
    `${followers.join(", ")}: a failover came between`,
    planAgain,
  );
}

/**
 * Refuses to let a member leave that owns slots, as any of the others sees it, or that has keys of slots which were on
 * their way to it: no other has these.
 */
export async function refuseIfOwner({ cluster, guest }: Stop): Promise<Views> {
  const views = await viewsOf(
    cluster,
    allMemberNames(cluster).filter((name) => name !== guest.name),
  );
  const { said: own } = await viewOf(guest, cluster.authority);
  for (const [name, { nodes }] of views) {
    const slots = nodes.find(({ id }) => id === own?.id)?.slots ?? "";
    if (slots !== "")
      throw new Refused("nobody leaves who owns slots", `${name} says that ${guest.name} owns ${slots}`, planAgain);
  }
  if (!own) return views;
  const strays = await straysOf(guest, cluster.authority, selfOf(own.nodes));
  if (strays.length > 0)
    throw new Refused(
      "nobody leaves who has keys that no other has",
      `${guest.name} has some of ${strays.length} slots that others own`,
      "run `pulumi up` again: it moves them first",
    );
  return views.set(guest.name, own);
}

/**
 * Refuses to stop a replica whose primary does not answer. After a crash that one has only what lay on its disk, and
 * its replica is about to take over: if the replica were away, the primary would come back with less, and the rest
 * would be lost. A primary that the package keeps stopped has saved all.
 *
 * Where the replica itself answers nobody, others say whom it follows. What silences it may silence its primary too: one
 * whose server runs still has all in memory.
 */
export async function refuseIfHeir({ cluster, guest }: Stop): Promise<void> {
  const { said } = await viewOf(guest, cluster.authority);
  const primary = said ? primaryIn(cluster, said.nodes, selfOf(said.nodes)) : await primaryOfSilent(cluster, guest);
  if (primary === undefined || (await viewsOf(cluster, [primary])).has(primary)) return;
  const other = await cluster.guest(primary).catch(() => undefined);
  if (other && (await isHeld(other).catch(() => false))) return;
  if (other && !said && (await unitState(other, cluster).catch(() => "unknown")) === "active") return;
  throw new Refused(
    "a replica stops only while its primary answers",
    `${primary} does not, and ${guest.name} may have to take over from it`,
    planAgain,
  );
}

/** The member that a node follows, if that one owns slots. */
const primaryIn = (cluster: Redis, nodes: Node[], { of }: Node): string | undefined =>
  memberAt(cluster, nodes.find(({ id, slots }) => id === of && slots !== "")?.address);

/** The member that one which runs and answers nobody follows, as the first of the others says that knows it. */
async function primaryOfSilent(cluster: Redis, guest: Guest): Promise<string | undefined> {
  if (isDown(await unitState(guest, cluster))) return undefined;
  for (const { nodes } of (await viewsOf(cluster, allMemberNames(cluster))).values()) {
    const node = nodes.find(({ address }) => address === addressOf(cluster, guest.name));
    if (node) return primaryIn(cluster, nodes, node);
  }
  return undefined;
}
