import { waitUntil } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import { shortTimeoutSeconds, queryServers, type ServerViews } from "./polling";
import type { RedisContext, ServerView } from "./client";
import { isNodeFailed, isEstablishedNode, migratingSlotsOf, findSelfNode, slotOwnershipSignature } from "./nodes";
import { unionSlots, slotCount } from "../slots/slots";

/**
 * How strictly `waitForClusterAgreement` checks the members that it is given.
 *
 * - `any`: members that do not respond or are not in the cluster are ignored.
 * - `in`: every given member must be in the cluster.
 * - `exactly`: every given member must be in the cluster. The cluster must also have no other node, no migrating slot
 *   and no disconnected replica.
 */
type Presence = "in" | "exactly" | "any";

/**
 * Waits until the given members report a healthy cluster and agree on who owns each slot. The agreement must hold for
 * several polls in a row. Returns each member's last replies.
 */
export async function waitForClusterAgreement(
  cluster: RedisContext,
  members: string[],
  logGuest: Guest,
  presence: Presence = "any",
): Promise<ServerViews> {
  const exactly = presence === "exactly";
  let views: ServerViews = new Map();
  await waitUntil(
    `${exactly ? "the members" : members.join(", ")} to agree on the cluster state`,
    { seconds: shortTimeoutSeconds, steady: exactly ? 3 : 2, log: logGuest.log },
    async () => {
      views = await queryServers(cluster, members);
      const absent = members.filter((name) => (views.get(name)?.nodes.length ?? 0) < 2);
      if (presence !== "any" && absent.length > 0)
        return `${absent.join(", ")} ${absent.length === 1 ? "is" : "are"} not in the cluster or not responding`;
      return describeDisagreement(views, exactly) ?? true;
    },
  );
  return views;
}

/** Returns the reason why the members do not agree yet, or undefined if they do. */
function describeDisagreement(views: ServerViews, exactly: boolean): string | undefined {
  const inCluster = [...views].filter(([, { nodes }]) => nodes.length > 1);
  const ids = inCluster.map(([, { id }]) => id);
  for (const [name, view] of inCluster) {
    const problem = describeSlotProblem(name, view, exactly) ?? describeUnknownMembers(name, view, ids);
    const why = problem ?? (exactly ? describeLeftovers(name, view, ids) : undefined);
    if (why !== undefined) return why;
  }
  const open = unionSlots(...inCluster.map(([, { nodes }]) => migratingSlotsOf(nodes)));
  const signatures = new Set(inCluster.map(([, { nodes }]) => slotOwnershipSignature(nodes, open)));
  return signatures.size === 1 ? undefined : `the members have ${signatures.size} different views of slot ownership`;
}

/**
 * Describes a problem with the slots that a member reports, such as unserved slots. Returns undefined if it has none.
 */
function describeSlotProblem(name: string, { nodes, cluster }: ServerView, exactly: boolean): string | undefined {
  const { open, of } = findSelfNode(nodes);
  if (cluster.cluster_state !== "ok") return `${name} reports cluster state ${cluster.cluster_state}`;
  if (!exactly) return undefined;
  if (cluster.cluster_slots_ok !== String(slotCount))
    return `${name} reports that only ${cluster.cluster_slots_ok} slots are served`;
  return open.length > 0 && of === undefined ? `${name} has slots that are still migrating` : undefined;
}

/** Describes how many of the nodes in `ids` a member does not see as healthy. Returns undefined if there are none. */
function describeUnknownMembers(name: string, { nodes }: ServerView, ids: string[]): string | undefined {
  const known = nodes.filter((node) => isEstablishedNode(node) && !isNodeFailed(node)).map(({ id }) => id);
  const unknown = ids.filter((id) => !known.includes(id));
  return unknown.length > 0 ? `${name} does not see ${unknown.length} of the other members as healthy` : undefined;
}

/**
 * Returns a message if a member knows nodes that are not members, or if it is a replica that is disconnected from its
 * primary.
 */
function describeLeftovers(name: string, { nodes, info }: ServerView, ids: string[]): string | undefined {
  if (nodes.length !== ids.length) return `${name} knows nodes that are not members (${nodes.length - ids.length})`;
  const isReplica = findSelfNode(nodes).of !== undefined;
  return isReplica && info.master_link_status !== "up" ? `${name} is not connected to its primary` : undefined;
}
