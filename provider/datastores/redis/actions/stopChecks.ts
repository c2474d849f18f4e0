import { Refused } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { isUnitDown } from "../../../guest/unit";
import { isMemberMarkedStopped } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { Step } from "../../../planning/step";
import { memberNamesOf } from "../../../planning/spec";
import { waitForClusterAgreement } from "../cluster/agreement";
import { queryServers, type ServerViews } from "../cluster/polling";
import { memberAddress, memberNameAt, queryServer, type RedisContext } from "../cluster/client";
import { findSelfNode, type Node } from "../cluster/nodes";
import { readServerUnitState } from "../observe";
import type { Action } from "../plan";
import { shardPeers } from "../shards";
import { findSlotsWithStrayKeys } from "../slots/strayKeys";

/** A member that is about to stop, and the step that stops it. */
export interface MemberStopContext {
  cluster: RedisContext;
  guest: Guest;
  step: Step<Action>;
}

const replanRemedy = "run `pulumi up` again to plan from the current state";

/**
 * Refuses to restart a primary while another member of its shard could take over from it.
 *
 * The plan promotes a replica before it restarts a primary. A failover may have swapped the roles back since then, so
 * this check queries the current roles.
 */
export async function refuseToRestartPrimary({ cluster, guest, step }: MemberStopContext): Promise<ServerViews> {
  const views = await queryServers(cluster, allMemberNames(cluster));
  const memberView = views.get(guest.name);
  if (!memberView || findSelfNode(memberView.nodes).slots === "") return views;
  const knownPeers = shardPeers(memberNamesOf(cluster.spec), guest.name).filter((name) =>
    memberView.nodes.some(({ address }) => address === memberAddress(cluster, name)),
  );
  const replicas = connectedReplicasOf(memberView.id, views);
  // A member that is out of sync also blocks the restart, because it could take over with incomplete data. If the
  // primary is being restarted because it was unresponsive ("silent"), only a connected replica blocks the restart.
  const [candidate] = step.argument === "silent" ? replicas : [...replicas, ...knownPeers];
  if (candidate === undefined) return views;
  throw new Refused(
    "cannot restart a primary before another member of its shard has taken over",
    `${guest.name} is the primary and ${candidate} is not, because a failover happened after the plan was made`,
    replanRemedy,
  );
}

/** Returns the responding members that are connected replicas of the primary with this node ID. */
export const connectedReplicasOf = (id: string, views: ServerViews): string[] =>
  [...views]
    .filter(([, { nodes, info }]) => findSelfNode(nodes).of === id && info.master_link_status === "up")
    .map(([name]) => name);

/**
 * Refuses if one step would stop both a primary and its replica. That can happen if a failover swapped roles after the
 * plan was made.
 */
export async function refuseIfPrimaryAndReplicaStop({ cluster, guest, step }: MemberStopContext): Promise<void> {
  let views = await queryServers(cluster, allMemberNames(cluster));
  const held = await Promise.all(
    allMemberNames(cluster).map(async (name) => isMemberMarkedStopped(await cluster.guest(name))),
  );
  // Before the first member stops, wait until the cluster is healthy and all members agree on its state.
  if (views.size > 0 && !held.includes(true))
    views = await waitForClusterAgreement(cluster, memberNamesOf(cluster.spec), guest, "exactly");
  const stopping = [...views].filter(([name]) => step.on.includes(name));
  const replicas = stopping.flatMap(([name, { nodes }]) => {
    const primary = stopping.find(([, { id }]) => id === findSelfNode(nodes).of);
    return primary ? [`${name} is now a replica of ${primary[0]}`] : [];
  });
  if (replicas.length === 0) return;
  throw new Refused(
    "cannot stop a primary while its replica is running",
    `${replicas.join(", ")}, because a failover happened after the plan was made`,
    replanRemedy,
  );
}

/**
 * Refuses to remove a member if any other member reports that it owns slots. Also refuses if an interrupted slot
 * migration left the only copy of some keys on this member.
 */
export async function refuseToRemoveMemberWithData({ cluster, guest }: MemberStopContext): Promise<ServerViews> {
  const views = await queryServers(
    cluster,
    allMemberNames(cluster).filter((name) => name !== guest.name),
  );
  const { said: memberView } = await queryServer(guest, cluster.authority);
  for (const [name, { nodes }] of views) {
    const slots = nodes.find(({ id }) => id === memberView?.id)?.slots ?? "";
    if (slots !== "")
      throw new Refused(
        "cannot remove a member that owns slots",
        `${name} reports that ${guest.name} owns slots ${slots}`,
        replanRemedy,
      );
  }
  if (!memberView) return views;
  const strays = await findSlotsWithStrayKeys(guest, cluster.authority, findSelfNode(memberView.nodes));
  if (strays.length > 0)
    throw new Refused(
      "cannot remove a member that has the only copy of some keys",
      `${guest.name} has keys in ${strays.length} slots that other members own`,
      "run `pulumi up` again, which moves these keys first",
    );
  return views.set(guest.name, memberView);
}

/**
 * Refuses to stop a replica whose primary does not respond, because the primary may have crashed.
 *
 * A crashed primary restarts with only the data on its disk. Newer writes survive only if the replica takes over.
 */
export async function refuseIfPrimaryIsUnresponsive({ cluster, guest }: MemberStopContext): Promise<void> {
  const { said: view } = await queryServer(guest, cluster.authority);
  const primary = view
    ? primaryNameOf(cluster, view.nodes, findSelfNode(view.nodes))
    : await findPrimaryOfUnresponsive(cluster, guest);
  if (primary === undefined || (await queryServers(cluster, [primary])).has(primary)) return;
  const primaryGuest = await cluster.guest(primary).catch(() => undefined);
  // A primary that this package stopped on purpose has saved all its data.
  if (primaryGuest && (await isMemberMarkedStopped(primaryGuest).catch(() => false))) return;
  // Neither server responds, but the primary's process is running, so it still has all its data in memory. Both servers
  // may hang for the same reason, and the replica must then be allowed to restart.
  if (primaryGuest && !view && (await readServerUnitState(primaryGuest, cluster).catch(() => "unknown")) === "active")
    return;
  throw new Refused(
    "cannot stop a replica while its primary is not responding",
    `${primary} does not respond, and ${guest.name} may have to take over from it`,
    replanRemedy,
  );
}

/** Returns the name of a node's primary, if that primary owns slots. */
const primaryNameOf = (cluster: RedisContext, nodes: Node[], { of }: Node): string | undefined =>
  memberNameAt(cluster, nodes.find(({ id, slots }) => id === of && slots !== "")?.address);

/**
 * Returns the primary of an unresponsive member, as listed in another member's `CLUSTER NODES`. Returns undefined if
 * the unresponsive member's server is not running.
 */
async function findPrimaryOfUnresponsive(cluster: RedisContext, guest: Guest): Promise<string | undefined> {
  if (isUnitDown(await readServerUnitState(guest, cluster))) return undefined;
  for (const { nodes } of (await queryServers(cluster, allMemberNames(cluster))).values()) {
    const node = nodes.find(({ address }) => address === memberAddress(cluster, guest.name));
    if (node) return primaryNameOf(cluster, nodes, node);
  }
  return undefined;
}
