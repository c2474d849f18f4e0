import { Refused } from "../../errors";
import {
  checkAllMemberStatesKnown,
  firstRefusal,
  checkNoDataMissing,
  checkNoUnrecognizedVolume,
  checkOtherMembersAreServing,
  type SafetyRule as RuleOf,
} from "../../member/rules";
import {
  memberNamesFromStatuses,
  memberNamesWhere,
  statusesWhere,
  type Statuses as StatusesOf,
} from "../../member/status";
import type { Membership as BaseMembership } from "../../member/membership";
import { adviceOnResyncingMember } from "../../planning/remedies";
import { type MajorUpgrade } from "../../planning/versions";
import { checkReplicasSurvive, rackOfMember } from "./replicas";
import {
  maxReplicationFactor,
  describeMembers,
  ownsTokens,
  nodetoolStatusCodesFor,
  isServing,
  ringStatesByMember,
  runningMembers,
  type Status,
  type MemberRingState,
  type RunningStatus,
} from "./status";

interface Membership extends BaseMembership<Status> {
  /** Members whose server is about to be replaced. */
  replaced: string[];
  /** The cluster's racks. Undefined while they are unknown in a preview. */
  racks?: string[];
}

type Rule = RuleOf<Membership>;

/**
 * Checks whether it is safe to change the cluster. Returns the error of the first rule that fails, or undefined. The
 * rules are ordered so that users see first the problem that they must fix first.
 */
export function checkSafetyRules(membership: Membership): Refused | undefined {
  const rules: Rule[] = [
    () => checkAllMemberStatesKnown(membership, describeMembers, (status) => willBeRestarted(status, membership)),
    () => checkNoUnrecognizedVolume(membership.counted, describeMembers),
    () => checkNoDataMissing(membership, describeMembers, namesInRingState(membership.counted, "serves", "returns")),
    checkSingleRing,
    checkNoUnknownDeadNodes,
    checkForgottenAreDown,
    checkSafeToBootstrap,
    checkReplicaQuorumSurvives,
    checkNoDecommissionDuringRestore,
    checkRepairReachesAll,
    checkAtMostOneOrphan,
    checkRingExistsToForget,
    checkEnoughMembersForReplicas,
    checkFreeSpaceForDecommission,
    checkOthersServeBeforeReplace,
  ];
  return firstRefusal(rules, membership);
}

/**
 * Checks whether the plan will restart an unresponsive member. The plan restarts a member whose server runs but has
 * stopped serving, for example after a drain, unless the member is being removed.
 */
const willBeRestarted = (status: Status, { staying }: Membership): boolean =>
  "withdrawn" in status && staying.some(([, each]) => each === status);

/** Returns the names of the members that are in one of these ring states. */
function namesInRingState(statuses: StatusesOf<Status>, ...states: MemberRingState[]): string[] {
  const ringStates = ringStatesByMember(statuses);
  return memberNamesFromStatuses(statuses).filter((name) => states.includes(ringStates.get(name)!));
}

/**
 * Returns the members that own tokens but whose data is gone. This includes token owners that the `forget` argument
 * declares permanently gone. The result is empty while any stopped member still has its data, because the plan starts
 * such members first.
 */
const findMissingOwners = ({ counted, forgotten }: Membership): string[] =>
  namesInRingState(counted, "returns").length > 0
    ? []
    : [...namesInRingState(counted, "lost"), ...forgotten.filter((name) => ownsTokens(counted, name))];

/** Refuses if the serving members are in different rings, or if they see a live node that is not a member. */
const checkSingleRing: Rule = ({ counted, forgotten }) => {
  const serving = runningMembers(counted).filter(([, view]) => isServing(view));
  const known = [...memberNamesFromStatuses(counted), ...forgotten];
  const mismatched = serving.filter(
    ([, { ring }]) =>
      Object.entries(ring).some(([name, letters]) => !known.includes(name) && !letters.startsWith("D")) ||
      serving.some(([name]) => ring[name] === undefined),
  );
  if (mismatched.length === 0) return undefined;
  return new Refused(
    "cannot change the cluster unless all running members are in one ring, with no unmanaged nodes",
    describeMembers(mismatched),
    "if the members have just started, run `pulumi up` again. If an interrupted `pulumi up` added nodes, run it again with its original arguments, and change the arguments only after it has finished",
  );
};

/**
 * Refuses if the ring lists a down node that is not a member. Only a user can confirm that the node is gone for good.
 */
const checkNoUnknownDeadNodes: Rule = ({ counted, forgotten }) => {
  const known = [...memberNamesFromStatuses(counted), ...forgotten];
  const observers = runningMembers(counted).filter(
    ([, view]) => isServing(view) && Object.keys(view.ring).some((name) => !known.includes(name)),
  );
  const [observer] = observers;
  if (!observer) return undefined;
  const unknownNodes = Object.keys(observer[1].ring).filter((name) => !known.includes(name));
  return new Refused(
    "cannot change a ring that contains an unknown node that is down",
    describeMembers([observer]),
    `bring ${unknownNodes.join(", ")} back if it is a member. If it is permanently gone, ${removeNodeInstructions(unknownNodes, observer[0])}`,
  );
};

/**
 * Returns instructions for removing dead nodes from the ring by hand. `on` is the member on which to run `removenode`.
 */
const removeNodeInstructions = (states: string[], on: string): string =>
  `run \`sudo nodetool repair --full --force -iuk\` on each running member. Then, on ${on}, run \`sudo nodetool removenode ID\` with the host ID that \`nodetool status\` shows for ${states.join(", then for ")}, and for no other node. Then run \`pulumi refresh\` and \`pulumi up\``;

/**
 * Refuses if the `forget` argument declares a member permanently gone, but the ring sees it as up and taking writes.
 */
const checkForgottenAreDown: Rule = ({ counted, forgotten }) => {
  const alive = forgotten.filter((name) =>
    nodetoolStatusCodesFor(counted, name).some((letters) => !letters.startsWith("D")),
  );
  return (
    alive.length > 0 &&
    new Refused(
      "cannot remove a member with `forget` while the ring still sees it as up",
      `${describeMembers(counted)}; ${alive.join(", ")} cannot be reached over SSH, but other members can still reach its Cassandra server`,
      `power the member off with \`openstack server stop\`, then run \`pulumi up\` again. Or fix its network and remove it from \`forget\`, so that it is decommissioned normally`,
    )
  );
};

/**
 * Refuses to bootstrap a new ring while a member is running or has data. That data may be all that remains of an
 * earlier ring.
 *
 * An interrupted bootstrap is allowed to continue. It is recognised by two facts:
 * - The first member is running or has data.
 * - Of the members that are running or have data, none is marked as having joined a ring.
 */
const checkSafeToBootstrap: Rule = ({ counted, staying }) => {
  if (namesInRingState(counted, "serves", "returns").length > 0) return undefined;
  const isDownAndEmpty = (status: Status) => status.is === "down" && !status.data;
  const [first] = staying;
  const holders = statusesWhere(counted, (status) => !isDownAndEmpty(status));
  // A member that was still joining is not marked yet either.
  const isUnmarked = (status: Status) => "hasHadData" in status && !status.hasHadData;
  const isInterruptedBootstrap =
    first !== undefined && !isDownAndEmpty(first[1]) && holders.every(([, status]) => isUnmarked(status));
  if (holders.length === 0 || isInterruptedBootstrap) return undefined;
  return new Refused(
    "cannot bootstrap a new ring while another member is running or has data",
    describeMembers(counted),
    `bring back a member of the ring that ${memberNamesFromStatuses(holders).join(", ")} belonged to, by starting its server or attaching its volume. To start with an empty ring instead, stop Cassandra on ${memberNamesFromStatuses(holders).join(", ")}, and run \`npx pulumi-openstack-datastores set-aside MEMBER\` for each. Then run \`pulumi refresh\` and \`pulumi up\``,
  );
};

/** Refuses if so many members lost their data that an acknowledged write may be gone. */
const checkReplicaQuorumSurvives: Rule = (membership) => {
  const { counted, forgotten, racks } = membership;
  const lost = findMissingOwners(membership);
  // A lost member that has some data is exempt. Either an earlier run passed this check and started streaming to it, or
  // it finished joining and the run was interrupted before its volume was marked.
  const mayHaveData = (status: Status) => status.is !== "down" || status.data;
  const isRestoreInProgress = lost.length === 1 && memberNamesWhere(counted, mayHaveData).includes(lost[0]!);
  if (lost.length === 0 || isRestoreInProgress) return undefined;
  const serving = runningMembers(counted).filter(([, status]) => isServing(status));
  const owners = [...memberNamesFromStatuses(counted), ...forgotten].filter((name) => ownsTokens(counted, name));
  const loss = { lost, owners, rackOf: racks && ((name: string) => rackOfMember({ racks }, name)) };
  const advice = { evidence: describeMembers(counted), removeNodes: removeNodeInstructions(lost, serving[0]![0]) };
  return serving.map(([, view]) => checkReplicasSurvive(view, loss, advice)).find(Boolean);
};

/** Refuses to restore a lost member while another is decommissioning, because each would wait for the other. */
const checkNoDecommissionDuringRestore: Rule = (membership) => {
  const { counted } = membership;
  const lost = findMissingOwners(membership);
  const decommissioning = memberNamesWhere(counted, (status) => status.is === "up" && status.state === "leaving");
  if (lost.length === 0 || decommissioning.length === 0) return undefined;
  return new Refused(
    "cannot restore a lost member while another member is decommissioning",
    describeMembers(counted),
    `run \`sudo systemctl restart cassandra\` on ${decommissioning.join(", ")} to cancel the decommission. Then run \`pulumi up\` again, which repeats the decommission later`,
  );
};

/**
 * Refuses to restore a member's lost data while one running member sees another as down. The repair before the restore
 * would skip the member that appears down. Writes whose only remaining copy is on that member could then be lost.
 */
const checkRepairReachesAll: Rule = (membership) => {
  const { counted } = membership;
  const lost = findMissingOwners(membership);
  const isSeenAsDown = (status: Status, name: string) =>
    isServing(status) && nodetoolStatusCodesFor(counted, name).some((letters) => !letters.startsWith("U"));
  const seenAsDown = memberNamesWhere(counted, isSeenAsDown);
  if (lost.length === 0 || seenAsDown.length === 0) return undefined;
  return new Refused(
    "cannot restore a lost member until all other members see each other as up",
    describeMembers(counted),
    `if ${seenAsDown.join(", ")} has just started, run \`pulumi up\` again. Otherwise make sure that the members can reach each other on port 7000. \`sudo nodetool status\` shows each member's view of the ring`,
  );
};

/**
 * Refuses if there are two or more orphans: stopped members that have data but are unknown to the running ring.
 *
 * Adding an orphan to the ring moves its data aside. That is right for a single orphan, which an interrupted
 * decommission can leave behind. Several orphans are probably the original ring, and hold the real data.
 */
const checkAtMostOneOrphan: Rule = ({ counted, staying }) => {
  const left = namesInRingState(counted, "left");
  const orphans = statusesWhere(staying, (status, name) => left.includes(name) && status.is === "down" && !status.left);
  if (orphans.length < 2) return undefined;
  const [running] = namesInRingState(counted, "serves");
  return new Refused(
    "cannot add several members that have data but are unknown to the running ring",
    `${describeMembers(counted)}; the ring of ${running} does not include ${memberNamesFromStatuses(orphans).join(", ")}`,
    `decide which data is correct; \`sudo nodetool status\` on ${running} shows the running ring. To keep the running ring, do this for each stopped member, one at a time: ${adviceOnResyncingMember()}. To keep the stopped members' data, run \`sudo systemctl stop cassandra\` on each running member, and move that member's /var/lib/datastore/cassandra aside`,
  );
};

/**
 * Refuses to remove an unreachable member with the `forget` argument while no other member has the ring's data. The
 * unreachable member may hold the only remaining copy.
 */
const checkRingExistsToForget: Rule = ({ counted, forgotten }) =>
  forgotten.length > 0 &&
  namesInRingState(counted, "serves", "returns").length === 0 &&
  new Refused(
    "cannot remove a member with `forget` while no ring is running, because that member may hold the only remaining data",
    `${describeMembers(counted)}; ${forgotten.join(", ")} cannot be reached`,
    `start the server of ${forgotten.join(", ")}. Or bring back another member that has data`,
  );

/** Refuses to shrink the cluster below the highest replication factor. */
const checkEnoughMembersForReplicas: Rule = ({ counted, staying, leaving }) => {
  const copies = maxReplicationFactor(counted);
  const isTokenOwner = (_: Status, name: string) => ownsTokens(counted, name);
  if (memberNamesWhere(leaving, isTokenOwner).length === 0 || staying.length >= copies) return undefined;
  return new Refused(
    "cannot have fewer members than a keyspace's replication factor",
    `a keyspace has replication factor ${copies}, but only ${staying.length} ${staying.length === 1 ? "member" : "members"} would remain; ${describeMembers(counted)}`,
    `keep ${copies} members. Or run \`sudo nodetool repair --full\` on each member, lower the replication factor with ALTER KEYSPACE, and run \`pulumi refresh\``,
  );
};

/**
 * Refuses to decommission a member if the others lack the disk space for its data. The data goes to the members of its
 * own rack, if there are any, because Cassandra keeps a row's replicas in different racks.
 */
const checkFreeSpaceForDecommission: Rule = ({ staying, leaving }) => {
  const remaining = runningMembers(staying).filter(([, view]) => isServing(view));
  const incomingBytes = new Map<string, number>();
  for (const [, { rack, space }] of runningMembers(leaving).filter(([, view]) => isServing(view))) {
    const sameRack = remaining.filter(([, candidate]) => candidate.rack === rack);
    const receivers = sameRack.length > 0 ? sameRack : remaining;
    for (const [name] of receivers)
      incomingBytes.set(name, (incomingBytes.get(name) ?? 0) + (space?.held ?? 0) / receivers.length);
  }
  // Compaction temporarily needs twice the space.
  const isFull = ([name, { space }]: [string, RunningStatus]) =>
    space !== undefined && space.free < 2 * (incomingBytes.get(name) ?? 0);
  const full = remaining.filter(isFull);
  if (full.length === 0) return undefined;
  const shortages = full.map(
    ([name, { space }]) =>
      `${name} would receive about ${formatGib(incomingBytes.get(name)!)}, and has ${formatGib(space!.free)} free`,
  );
  return new Refused(
    "cannot remove a member, because the others have too little free space. To leave room for compaction, each needs twice as much free space as the data that it would receive",
    shortages.join("; "),
    "increase `volume.size` first, in a separate `pulumi up`. Or keep more members",
  );
};

const formatGib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/** Refuses to replace a server while another member is not serving, because some rows would lose their quorum. */
const checkOthersServeBeforeReplace: Rule = ({ counted, staying, replaced }) => {
  const notServing = memberNamesWhere(staying, (status, name) => !replaced.includes(name) && !isServing(status));
  return replaced.length > 0 && checkOtherMembersAreServing(notServing, describeMembers(counted));
};

/**
 * Refuses to stream data between different major versions, because the older one cannot read the newer SSTables.
 * `movers` are the members that would send or receive data.
 */
export function checkNoCrossVersionStreaming(
  { upgrades, counted }: { upgrades: Record<string, MajorUpgrade>; counted: StatusesOf<Status> },
  movers: string[],
): Refused | undefined {
  const serving = runningMembers(counted).filter(([, status]) => isServing(status));
  const versions = new Set(serving.flatMap(([, { version }]) => version ?? []));
  const isMixed = versions.size > 1;
  const changes = memberNamesFromStatuses(serving).flatMap((name) =>
    upgrades[name] ? [`${name} would be upgraded to ${upgrades[name].to}`] : [],
  );
  if (movers.length === 0 || (changes.length === 0 && !isMixed)) return undefined;
  const installed = serving.map(([name, { version }]) => `${name} has ${version ?? "an unknown version"}`);
  return new Refused(
    "cannot stream data between members with different major versions",
    `${[...installed, ...changes].join(", ")}; data would be streamed to or from ${movers.join(", ")}`,
    isMixed
      ? "bring all members to the same version before adding or removing any. If a member is lost, rebuild the others with the desired image, one at a time, with `openstack server rebuild --image`. Then run `pulumi refresh` and `pulumi up`"
      : "add or remove members first, with the current `version`. Then upgrade in a separate `pulumi up`",
  );
}
