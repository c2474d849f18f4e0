import { Refused } from "../../errors";
import { isOlderVersion, type MajorUpgrade } from "../../planning/versions";
import {
  checkAllMemberStatesKnown,
  firstRefusal,
  checkNoUnrecognizedVolume,
  checkOtherMembersAreServing,
  type SafetyRule as BaseRule,
} from "../../member/rules";
import { memberNamesFromStatuses, memberNamesWhere, statusesWhere } from "../../member/status";
import type { Membership as BaseMembership } from "../../member/membership";
import {
  describeMembers,
  isClusterRoleUnknown,
  hasJoinedCluster,
  membersInFailover,
  slotsByPrimary,
  shardOf,
  runningMembers,
  runningVersionOf,
  type Status,
  type Statuses,
} from "./status";
import { countSlots, unionSlots, complementSlots, formatSlots, type Move, type Slots } from "./slots/slots";

interface Membership extends BaseMembership<Status> {
  /** The members whose servers are about to be replaced. */
  replaced: string[];
}

type Rule = BaseRule<Membership>;

/**
 * Checks that the cluster is safe to change, and returns the first refusal, if any. The checks run in the order in
 * which a user must fix the problems.
 */
export function checkSafetyRules(membership: Membership): Refused | undefined {
  const rules: Rule[] = [
    () => checkAllMemberStatesKnown(membership, describeMembers),
    () => checkNoUnrecognizedVolume(membership.counted, describeMembers),
    membersFormOneCluster,
    noFailoverIsInProgress,
    noUnmanagedNodeIsRunning,
    everySlotHasItsData,
    failoverStaysPossible,
  ];
  return firstRefusal(rules, membership);
}

/**
 * Refuses if a primary with slots is missing from another member's `CLUSTER NODES`, because the members may then form
 * two separate clusters. `CLUSTER MEET` would merge those clusters and keep one owner per slot, so the other owner's
 * keys would be lost.
 */
const membersFormOneCluster: Rule = ({ counted }) => {
  const inCluster = runningMembers(counted).filter(([, view]) => hasJoinedCluster(view) || view.slots !== "");
  const isKnownToAll = (id: string) => inCluster.every(([, { knows }]) => knows.includes(id));
  const unknownOwners = memberNamesWhere(inCluster, ({ id, slots }) => slots !== "" && !isKnownToAll(id));
  if (unknownOwners.length === 0) return undefined;
  return new Refused(
    "cannot change the cluster while a primary is unknown to some members",
    `CLUSTER NODES on some members does not list ${unknownOwners.join(", ")}: ${describeMembers(counted)}`,
    "the members may still be connecting, so run `pulumi up` again. If the error persists, the members form two separate clusters. Stop the servers of the cluster that you do not want, and move their data aside",
  );
};

/**
 * Refuses during a failover. The members must elect the new primary themselves, and the observed statuses are
 * inconsistent: some are from before the failover and some from after it.
 */
const noFailoverIsInProgress: Rule = ({ counted }) => {
  const candidates = membersInFailover(counted);
  if (candidates.length === 0) return undefined;
  return new Refused(
    "cannot change the cluster during a failover",
    describeMembers(statusesWhere(counted, (_, name) => candidates.includes(name))),
    "run `pulumi up` again once the failover has ended",
  );
};

/**
 * Refuses if `CLUSTER NODES` lists a healthy node that is not a member, because that node may belong to someone else.
 *
 * A failed node that is not a member is allowed, and the `verify` step removes it. Such a node is either the old ID of
 * a member, or a member that the user listed in the `forget` argument.
 */
const noUnmanagedNodeIsRunning: Rule = ({ counted, forgotten }) => {
  const known = new Set(counted.map(([, status]) => ("id" in status ? status.id : undefined)));
  const witnesses = runningMembers(counted).filter(([, { knows, failed }]) =>
    knows.some((id) => !known.has(id) && !failed.includes(id)),
  );
  const [witness] = memberNamesFromStatuses(witnesses);
  if (witness === undefined || counted.some(([, status]) => isClusterRoleUnknown(status))) return undefined;
  return new Refused(
    "cannot change a cluster that contains a running node which is not one of its members",
    describeMembers(witnesses),
    forgotten.length > 0
      ? `a member listed in \`forget\` may still be running. Power off ${forgotten.join(", ")}, then run \`pulumi up\` again`
      : `if an interrupted run added members, restore that run's arguments and let \`pulumi up\` finish first. Otherwise remove the node. Find its ID with ${cliCommand(witness, "CLUSTER NODES")}. Then run ${cliCommand(witness, "CLUSTER FORGET ID")}, and repeat that for every other member within one minute`,
  );
};

/**
 * Refuses if some slots have no owner because a member was lost. Only the user may decide to give up the keys in those
 * slots. Unassigned slots are allowed in a new cluster, which never had keys.
 */
const everySlotHasItsData: Rule = ({ counted, forgotten }) => {
  const unserved = complementSlots(unionSlots(...slotsByPrimary(counted).values()));
  if (unserved.length === 0 || counted.some(([, status]) => isClusterRoleUnknown(status))) return undefined;
  const hadData = counted.some(([, status]) => "hasHadData" in status && status.hasHadData);
  if (!hadData && forgotten.length === 0) return undefined;
  return new Refused(
    "cannot change the cluster while the keys of some slots are missing",
    `no member serves slots ${formatSlots(unserved)}: ${describeMembers(counted)}`,
    `bring back a member that has the data of these slots${describeManualRecovery(counted, unserved)}. Then run \`pulumi refresh\` and \`pulumi up\``,
  );
};

/**
 * Returns the part of a refusal that tells the user how to continue without a lost primary. If a replica survives, the
 * text suggests promoting it. Otherwise it gives the commands that reassign the slots and abandon their keys, which
 * this package never does by itself.
 */
function describeManualRecovery(statuses: Statuses, unserved: Slots): string {
  const views = runningMembers(statuses);
  const orphans = views
    .filter(([, { of }]) => of !== undefined && !views.some(([, { id }]) => id === of))
    .sort(([, a], [, b]) => (b.offset ?? 0) - (a.offset ?? 0));
  const candidates = memberNamesFromStatuses(
    orphans.filter(([, { of }], index) => orphans.findIndex(([, other]) => other.of === of) === index),
  );
  if (candidates.length > 0) {
    const commands = candidates.map((name) => cliCommand(name, "CLUSTER FAILOVER TAKEOVER")).join(", ");
    return `. Or promote ${candidates.join(", ")} with the keys replicated so far: ${commands}`;
  }
  const target = views.find(([, { slots }]) => slots !== "")?.[0];
  if (target === undefined) return "";
  const ranges = unserved.flat().join(" ");
  // BUMPEPOCH makes this member's claim to the slots the newest, so that the other members accept it.
  const commands = [`DELSLOTSRANGE ${ranges}`, `ADDSLOTSRANGE ${ranges}`, "BUMPEPOCH"]
    .map((command) => cliCommand(target, `CLUSTER ${command}`))
    .join(", ");
  return `. Or give up the keys and assign the slots to ${target}: ${commands}`;
}

const cliCommand = (member: string, command: string): string =>
  `\`npx pulumi-openstack-datastores client ${member} ${command}\``;

/**
 * Refuses to replace a member's OpenStack server if the cluster could not fail over. A failover needs a replica, and
 * the votes of a majority of the primaries that own slots. All other members must therefore be healthy, and the member
 * must not be alone in its shard.
 */
const failoverStaysPossible: Rule = ({ counted, replaced }) => {
  if (replaced.length === 0) return undefined;
  const down = statusesWhere(counted, (status, name) => !replaced.includes(name) && !(status.is === "up" && status.ok));
  if (down.length > 0) return checkOtherMembersAreServing(memberNamesFromStatuses(down), describeMembers(down));
  const hasShardPeer = (name: string) =>
    counted.some(([other, status]) => other !== name && shardOf(other) === shardOf(name) && hasJoinedCluster(status));
  if (replaced.every(hasShardPeer)) return undefined;
  return new Refused(
    "cannot replace the server of a shard's only member",
    describeMembers(statusesWhere(counted, (_, name) => replaced.includes(name) && !hasShardPeer(name))),
    "set `replicasPerShard` to give each shard a replica first",
  );
};

/**
 * Checks that Pulumi may delete and recreate the OpenStack servers of the members in `replaced`. Pulumi deletes a
 * server before this provider can run any step, so no step can prepare the member. Returns a refusal in two cases:
 *
 * - The member is a primary with a running replica. Clients would wait until the cluster detects the failure.
 * - Another member of its shard has data that are not on disk yet. A crash of that member would lose those data.
 */
export function checkServersCanBeReplaced(replaced: string[], observed: Record<string, Status>): Refused | undefined {
  const statuses = Object.entries(observed);
  const peers = (name: string) =>
    statusesWhere(
      statuses,
      (status, other) => other !== name && shardOf(other) === shardOf(name) && status.is === "up",
    );
  const [primary] = runningMembers(statuses)
    .filter(
      ([name, { role, slots }]) =>
        replaced.includes(name) && role === "primary" && slots !== "" && peers(name).length > 0,
    )
    .map(([name]) => name);
  if (primary === undefined) return refuseIfPeersAreUnsaved(replaced, peers);
  return new Refused(
    "cannot replace a primary's server before one of its replicas has taken over",
    describeMembers(statuses.filter(([name]) => shardOf(name) === shardOf(primary))),
    describeSwitchover(primary, peers(primary)),
  );
}

/** Describes how the user can make a replica take over from a primary. */
function describeSwitchover(primary: string, peers: Statuses): string {
  const linked = statusesWhere(peers, (status) => status.is === "up" && status.linked);
  const candidates = memberNamesFromStatuses(
    statusesWhere(linked, (status) => status.is === "up" && !status.unsaved),
  ).join(" or ");
  if (linked.length === 0)
    return `no replica is in sync. Wait until ${memberNamesFromStatuses(peers).join(" or ")} has reconnected, then run \`pulumi refresh\``;
  if (candidates === "")
    return `no replica has all data on disk. Wait until ${memberNamesFromStatuses(linked).join(" or ")} has saved its data, then run \`pulumi refresh\``;
  return `remove \`replace\` and change \`restartTrigger\`. The rolling restart promotes a replica in each shard, and you can then replace ${primary}. If ${candidates} must be replaced too, replace it before the restart. If the primary's server is broken, run \`openstack server stop ${primary}\`, wait for the failover, and run \`pulumi refresh\``;
}

/** Refuses to replace a member's server while another member of the same shard has data that are not on disk yet. */
function refuseIfPeersAreUnsaved(replaced: string[], peers: (name: string) => Statuses): Refused | undefined {
  const unsaved = replaced.flatMap((name) =>
    statusesWhere(peers(name), (status) => status.is === "up" && status.unsaved === true),
  );
  if (unsaved.length === 0) return undefined;
  return new Refused(
    "cannot replace a server while another member of its shard has unsaved data",
    describeMembers(unsaved),
    "wait until `npx pulumi-openstack-datastores status` no longer reports unsaved data, then run `pulumi refresh` and `pulumi up`",
  );
}

/**
 * Refuses to move keys to a member that lacks the memory for them, because it would evict keys or reject writes. The
 * estimate assumes that keys are spread evenly over the slots.
 */
export function checkMoveTargetsHaveMemory(
  planned: Move<string>[],
  owned: ReadonlyMap<string, Slots>,
  statuses: Statuses,
): Refused | undefined {
  const memories = new Map(runningMembers(statuses).map(([name, { memory }]) => [name, memory]));
  const bytesOf = ({ from, slots }: Move<string>) =>
    ((memories.get(from)?.keys ?? 0) * countSlots(slots)) / countSlots(owned.get(from) ?? slots);
  const targets = [...new Set(planned.map(({ to }) => to))];
  const overLimit = targets.flatMap((target) => {
    const memory = memories.get(target);
    if (!memory) return [];
    const incomingBytes = planned.filter(({ to }) => to === target).reduce((sum, move) => sum + bytesOf(move), 0);
    const bytes = memory.used + incomingBytes;
    return bytes > memory.most
      ? [`${target} would need ${formatMib(bytes)}, and its limit is ${formatMib(memory.most)}`]
      : [];
  });
  if (overLimit.length === 0) return undefined;
  return new Refused(
    "cannot move keys to a member that lacks the memory for them",
    overLimit.join("; "),
    "set `shards` to a higher number, or first give the members more memory (`maxMemory` or `flavor`) in a separate `pulumi up`",
  );
}

/**
 * Refuses to move slots to a member with an older version, because it could not read the keys. Compares the versions
 * that the members will have after their pending upgrades.
 */
export function checkMoveTargetVersions(
  planned: Move<string>[],
  statuses: Statuses,
  upgrades: Record<string, MajorUpgrade>,
): Refused | undefined {
  const nextVersionOf = (name: string) => upgrades[name]?.to ?? runningVersionOf(statuses, name);
  const unreadable = planned
    .map(({ from, to }) => ({ from, to, source: nextVersionOf(from), target: nextVersionOf(to) }))
    .filter(({ source, target }) => source !== undefined && target !== undefined && isOlderVersion(target, source));
  const [first] = unreadable;
  if (first === undefined) return undefined;
  return new Refused(
    "cannot move slots to a member with an older version, because it could not read their keys",
    unreadable
      .map(({ from, to, source, target }) => `${from} has version ${source} and ${to} has ${target}`)
      .join("; "),
    `set \`version\` to ${JSON.stringify(first.source)} and \`image\` to an image that provides it. The next \`pulumi up\` upgrades the other members and then moves the slots`,
  );
}

const formatMib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

/** Returns the IDs of the nodes that the cluster still knows but that belong to no running member. */
export const unmanagedNodeIds = (statuses: Statuses): string[] => {
  const known = new Set(runningMembers(statuses).map(([, { id }]) => id));
  return [...new Set(runningMembers(statuses).flatMap(([, { knows }]) => knows))].filter((id) => !known.has(id));
};
