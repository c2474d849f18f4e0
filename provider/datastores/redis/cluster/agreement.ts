import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { gateSeconds, viewsOf, type Views } from "./answering";
import type { Redis, Said } from "./client";
import { hasFailed, isKnown, openSlots, selfOf, signature } from "./nodes";
import { joined, slotCount } from "../slots/slots";

/**
 * Who has to be in the cluster before its members agree: `in`, all that are asked; `exactly`, all of them and nobody
 * else, and nothing is left to be done.
 */
type Presence = "in" | "exactly" | "whoever is in";

/**
 * Waits until all of these members that are in the cluster say, steadily, the same of whose the slots are, and that all
 * is well. Returns what they then say.
 */
export async function waitForAgreement(
  cluster: Redis,
  members: string[],
  teller: Guest,
  presence: Presence = "whoever is in",
): Promise<Views> {
  const exactly = presence === "exactly";
  let views: Views = new Map();
  await eventually(
    `${exactly ? "the members" : members.join(", ")} to agree`,
    { seconds: gateSeconds, steady: exactly ? 3 : 2, log: teller.log },
    async () => {
      views = await viewsOf(cluster, members);
      const apart = members.filter((name) => (views.get(name)?.nodes.length ?? 0) < 2);
      if (presence !== "whoever is in" && apart.length > 0)
        return `${apart.join(", ")} ${apart.length === 1 ? "is" : "are"} in no cluster, or silent`;
      return disagreementIn(views, exactly) ?? true;
    },
  );
  return views;
}

/** Why these members do not agree yet; undefined where they do. */
function disagreementIn(views: Views, exactly: boolean): string | undefined {
  const inCluster = [...views].filter(([, { nodes }]) => nodes.length > 1);
  const ids = inCluster.map(([, { id }]) => id);
  for (const [name, said] of inCluster) {
    const unwell = unservedSlots(name, said, exactly) ?? unknownMembers(name, said, ids);
    const why = unwell ?? (exactly ? leftovers(name, said, ids) : undefined);
    if (why !== undefined) return why;
  }
  const open = joined(...inCluster.map(([, { nodes }]) => openSlots(nodes)));
  const opinions = new Set(inCluster.map(([, { nodes }]) => signature(nodes, open)));
  return opinions.size === 1 ? undefined : `there are ${opinions.size} views of whose the slots are`;
}

/** What a member says is wrong with the slots. */
function unservedSlots(name: string, { nodes, cluster }: Said, exactly: boolean): string | undefined {
  const { open, of } = selfOf(nodes);
  if (cluster.cluster_state !== "ok") return `${name} says that the cluster is ${cluster.cluster_state}`;
  if (!exactly) return undefined;
  if (cluster.cluster_slots_ok !== String(slotCount))
    return `${name} says that ${cluster.cluster_slots_ok} slots are served`;
  return open.length > 0 && of === undefined ? `${name} has slots on their way` : undefined;
}

/** Whom of the others a member does not know, or takes for failed. */
function unknownMembers(name: string, { nodes }: Said, ids: string[]): string | undefined {
  const known = nodes.filter((node) => isKnown(node) && !hasFailed(node)).map(({ id }) => id);
  const unknown = ids.filter((id) => !known.includes(id));
  return unknown.length > 0 ? `${name} does not know ${unknown.length} of the others` : undefined;
}

/** What is still to be done where a member is otherwise in agreement. */
function leftovers(name: string, { nodes, info }: Said, ids: string[]): string | undefined {
  if (nodes.length !== ids.length) return `${name} knows ${nodes.length - ids.length} more`;
  const isReplica = selfOf(nodes).of !== undefined;
  return isReplica && info.master_link_status !== "up" ? `${name} has no link to its primary` : undefined;
}
