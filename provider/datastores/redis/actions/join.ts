import { Refused } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { Step } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { waitForClusterAgreement } from "../cluster/agreement";
import { getServerViewOrThrow, queryServers, type ServerViews } from "../cluster/polling";
import {
  memberAddress,
  runReadCommands,
  runWriteCommands,
  type RedisContext,
  type ServerView,
} from "../cluster/client";
import { dataPath, port } from "../settings/configuration";
import { waitUntilSynced } from "../failover/replication";
import { isEstablishedNode, findSelfNode, type Node } from "../cluster/nodes";
import type { Action } from "../plan";
import type { ActionHandler } from "./prepare";
import { shardPeers } from "../shards";
import { resetMemberData, startMember } from "./start";
import { stopServerSafely } from "../failover/stopAndPromote";

/** Adds a member to the cluster, and makes it a replica of its shard's primary. */
export const joinMemberToCluster: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const views = await meetCluster(cluster, member, guest);
  const primary = primaryToReplicate(member.name, views);
  const { nodes, info } = getServerViewOrThrow(views, member.name);
  const self = findSelfNode(nodes);
  if (!primary || self.slots !== "") return;
  const isPrimary = self.of === undefined;
  const [keys] = isPrimary ? await runReadCommands(guest, cluster.authority, [["DBSIZE"]]) : [0];
  // This member is receiving its shard's first slots, so it stays a primary and the others replicate it.
  if (keys !== 0 && primary.slots === "") return;
  const hasServed = isPrimary && Number(info.master_repl_offset ?? 0) > 0;
  if (keys !== 0 || hasServed) {
    await restartWithoutData(cluster, member, step);
    return joinMemberToCluster(cluster, member, step);
  }
  if (self.of !== primary.id) await runWriteCommands(guest, cluster.authority, [["CLUSTER", "REPLICATE", primary.id]]);
  await waitUntilSynced(cluster, guest, primary.id);
};

/**
 * Adds a member to the cluster with `CLUSTER MEET`, and waits until all nodes agree. Returns what each server in the
 * cluster reports.
 */
async function meetCluster(cluster: RedisContext, member: Member, guest: Guest): Promise<ServerViews> {
  const views = await queryServers(cluster, allMemberNames(cluster));
  const memberView = getServerViewOrThrow(views, member.name);
  const inCluster = [...views].filter(([name, { nodes }]) => name !== member.name && nodes.length > 1);
  if (inCluster.length === 0)
    throw new Refused(
      "cannot add a member to a cluster that is not running",
      "all other members are unresponsive or have not joined the cluster",
      "run `pulumi up` again to plan from the current state",
    );
  // Check both directions. A member that lost power just after CLUSTER MEET may have saved no nodes, and then ignores
  // the nodes that know it.
  const unacquainted = inCluster
    .filter(([, other]) => !knows(other, memberView) || !knows(memberView, other))
    .map(([name]) => name);
  // Gossip spreads a new node, so one MEET is enough. A member that has forgotten the node ignores gossip about it for
  // a minute, and needs its own MEET.
  const isNew = unacquainted.length === inCluster.length;
  for (const name of isNew ? unacquainted.slice(0, 1) : unacquainted)
    await runWriteCommands(await cluster.guest(name), cluster.authority, [
      ["CLUSTER", "MEET", memberAddress(cluster, member.name), port],
    ]);
  const all = [...inCluster.map(([name]) => name), member.name];
  return waitForClusterAgreement(cluster, all, guest, "in");
}

const knows = ({ nodes }: ServerView, { id }: ServerView): boolean =>
  nodes.some((node) => node.id === id && isEstablishedNode(node));

/** Returns the primary that a member should replicate: the one that owns its shard's slots, or will own them. */
function primaryToReplicate(name: string, views: ServerViews): Node | undefined {
  const primaries = shardPeers([...views.keys()], name)
    .map((other) => findSelfNode(views.get(other)!.nodes))
    .filter(({ of }) => of === undefined);
  return primaries.find(({ slots }) => slots !== "") ?? primaries[0];
}

/**
 * Restarts a former primary with an empty data directory, so that it can become a replica through a full sync. This is
 * needed when a primary hung during a slot migration and its replica took over.
 *
 * `CLUSTER REPLICATE` alone does not work, because Redis rejects it on a primary that has keys. Redis 7.0 drops the
 * former primary's keys by itself, but that server needs the restart too. Without it, the server would receive only the
 * writes made since the failover, instead of a full sync.
 */
async function restartWithoutData(cluster: RedisContext, member: Member, step: Step<Action>): Promise<void> {
  const guest = await cluster.guest(member.name);
  await refuseIfNoSpaceForCopy(guest);
  guest.log(
    "another member has taken over this member's slots; moving its old data aside on the volume and starting a full sync",
  );
  await stopServerSafely({ cluster, guest, step }, "copy");
  await resetMemberData(cluster, member, { do: "clean", on: [member.name] });
  await startMember(cluster, member, { do: "start", on: [member.name] });
}

async function refuseIfNoSpaceForCopy(guest: Guest): Promise<void> {
  const output = await guest.probe(sh`du -sm ${dataPath} | cut -f 1; df -m --output=avail ${mountPoint} | tail -n 1`);
  const [used = 0, free = 0] = output.split("\n").map(Number);
  if (used > free)
    throw new Refused(
      "cannot resync a member whose volume has no space for both its old data and a new copy",
      `${guest.name} needs ${used} MiB and has ${free} MiB free`,
      "raise `volume.size`, then run `pulumi up` again",
    );
}
