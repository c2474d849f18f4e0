import { Refused } from "../../errors";
import type { PlanContext } from "../../member/planContext";
import {
  checkAllMemberStatesKnown,
  checkNoDataMissing,
  checkNoUnrecognizedVolume,
  checkOtherMembersAreServing,
} from "../../member/rules";
import { memberNamesFromStatuses, memberNamesWhere, summarizeMembers } from "../../member/status";
import type { Membership as BaseMembership } from "../../member/membership";
import { hasLostMajority, votersOfSetWithoutPrimary, adviceForLostMajority } from "./decision";
import { formatGib } from "./placement";
import { membersInReplicaSetConfig, isRemovedShard, syncedVotersOf, type ReplicaSet } from "./sets";
import {
  describeMemberStatuses,
  isServingClients,
  runningMembers,
  type ShardingState,
  type Status,
  type Statuses,
} from "./status";

interface Membership extends BaseMembership<Status> {
  /** The members whose servers are about to be replaced. */
  replaced: string[];
}

/**
 * Runs the safety checks that must pass before any member is changed. For example, no member may have an unrecognized
 * volume. Returns the error of the first check that fails, or undefined.
 */
export function checkSafetyRules(membership: Membership): Refused | undefined {
  const { counted, staying, replaced } = membership;
  const notServing = memberNamesWhere(staying, (status, name) => !replaced.includes(name) && !isServingClients(status));
  return (
    checkAllMemberStatesKnown(membership, describeMemberStatuses) ??
    checkNoUnrecognizedVolume(counted, describeMemberStatuses) ??
    checkNoDataMissing(membership, describeMemberStatuses, memberNamesWhere(counted, isServingClients)) ??
    (replaced.length > 0 ? checkOtherMembersAreServing(notServing, describeMemberStatuses(counted)) : undefined)
  );
}

/** The state of a cluster in which every member that has data is running. */
interface RunningCluster extends Pick<PlanContext<Status>, "counted" | "forgotten" | "upgrades"> {
  sets: ReplicaSet[];
  /** Undefined until the config servers are running. */
  sharding?: ShardingState;
}

/** Checks that a running cluster is safe to change. Returns the error for the most urgent problem, or undefined. */
export function checkRunningClusterCanChange(cluster: RunningCluster): Refused | undefined {
  const { sets, sharding } = cluster;
  // A shard that has been removed from the cluster does not need a majority.
  const needed = sets.filter((set) => !isRemovedShard(set, sharding));
  const rules = [
    ...sets.map((set) => () => checkSingleReplicaSet(set, cluster)),
    ...needed.map((set) => () => checkHasPrimary(set)),
    ...needed.map((set) => () => checkNeverHadData(set, cluster)),
    ...sets.map((set) => () => checkForgottenAreUnreachable(set, cluster)),
    ...needed.map((set) => () => checkVoterLimit(set)),
    () => checkFeatureVersionIsCurrent(cluster),
    () => checkNoMemberChangeDuringUpgrade(cluster),
    () => checkShardsCanDrain(cluster),
    () => checkSpaceForDrain(cluster),
  ];
  for (const rule of rules) {
    const refusal = rule();
    if (refusal) return refusal;
  }
  return undefined;
}

/**
 * Returns an error if a replica set contains a host that this provider does not manage, or if its members report
 * different replica set IDs.
 */
function checkSingleReplicaSet(set: ReplicaSet, { counted, forgotten }: RunningCluster): Refused | undefined {
  const known = [...memberNamesFromStatuses(counted), ...forgotten];
  const unmanagedHosts = membersInReplicaSetConfig(set).filter((name) => !known.includes(name));
  const ids = new Set(runningMembers(set.statuses).flatMap(([, view]) => view.set ?? []));
  if (ids.size > 1)
    return new Refused(
      "cannot change a replica set whose members have different replica set IDs",
      `${describeMemberStatuses(set.statuses)}; the IDs are ${[...ids].join(" and ")}`,
      "decide which members have the correct data. On the others, stop MongoDB and move the data aside",
    );
  if (unmanagedHosts.length === 0) return undefined;
  return new Refused(
    "cannot change a replica set that contains unmanaged hosts",
    describeMemberStatuses(set.statuses),
    `an interrupted \`pulumi up\` may have added ${unmanagedHosts.join(", ")}. If so, set the cluster's arguments back to what they were in that run, and let \`pulumi up\` finish before you change them again. Otherwise, remove each unmanaged host with \`rs.remove\` on ${set.primary![0]}`,
  );
}

/**
 * Returns an error if a replica set has no primary. The provider never forces a new primary on its own, because that
 * discards any writes that only the lost members had. That decision belongs to the user.
 */
function checkHasPrimary(set: ReplicaSet): Refused | undefined {
  const { name, statuses } = set;
  const votes = votersOfSetWithoutPrimary(set);
  if (!votes) return undefined;
  if (!hasLostMajority(set))
    return new Refused(
      "cannot change a replica set that has no primary",
      describeMemberStatuses(statuses),
      `wait a few seconds for the election, then run \`pulumi up\` again. If ${name} still has no primary, check that its members can reach each other`,
    );
  return new Refused(
    "cannot automatically recover a replica set that has lost its majority",
    `${votes.available.length} of ${votes.voters.length} voters of ${name} are available; ${describeMemberStatuses(statuses)}`,
    adviceForLostMajority(set),
  );
}

/**
 * Returns an error if a replica set has lost all its data. The plan would initiate such a set again, and the cluster
 * would continue with an empty set. A set counts as lost if it has no primary, but other sets show that it once
 * existed.
 */
function checkNeverHadData(
  { name, isShard, primary, statuses }: ReplicaSet,
  { sets, sharding }: RunningCluster,
): Refused | undefined {
  // Shards are initiated after the config servers, so an initiated shard proves that the config servers existed.
  const others = sets.filter(
    (set) => set.isShard && runningMembers(set.statuses).some(([, view]) => view.set !== undefined),
  );
  const hadData = isShard ? sharding !== undefined && name in sharding.shards : others.length > 0;
  if (primary || !hadData) return undefined;
  return new Refused(
    "cannot initiate a replica set that existed before, because its data is missing and the new set would be empty",
    isShard
      ? `the cluster has shard ${name}; ${describeMemberStatuses(statuses)}`
      : `these shards have data: ${others.map((set) => set.name).join(", ")}; ${describeMemberStatuses(statuses)}`,
    `attach the volumes that hold the data of ${memberNamesFromStatuses(statuses).join(", ")}. If those volumes are lost, restore a backup into a new cluster`,
  );
}

/**
 * Returns an error if the user listed a member in `forget` as permanently lost, but the primary can still reach it.
 * Such a member still votes and may accept writes.
 */
function checkForgottenAreUnreachable(set: ReplicaSet, { forgotten }: RunningCluster): Refused | undefined {
  const away = set.primary?.[1].away ?? [];
  const alive = membersInReplicaSetConfig(set).filter((name) => forgotten.includes(name) && !away.includes(name));
  if (alive.length === 0) return undefined;
  return new Refused(
    "cannot treat a member listed in `forget` as permanently lost, because its replica set can still reach it",
    `this run cannot reach ${alive.join(", ")}, but the primary ${set.primary![0]} can`,
    "power the member off with `openstack server stop`, then run `pulumi up` again. Alternatively, fix its network and remove it from `forget`",
  );
}

/**
 * Returns an error if a replica set would exceed MongoDB's limit of seven voting members. Members that are being
 * removed count too, because new members join before old ones are removed.
 */
function checkVoterLimit(set: ReplicaSet): Refused | undefined {
  const all = new Set([...syncedVotersOf(set), ...set.staying]);
  if (all.size <= 7) return undefined;
  return new Refused(
    "cannot have more than seven voting members in a replica set, even while members are being added and removed",
    `${set.name} would have ${[...all].join(", ")}`,
    "remove the old members first, in a separate `pulumi up`",
  );
}

/**
 * Returns an error if a major upgrade is requested before the previous one has raised the feature compatibility
 * version. The data would then be two major versions behind the new server, which cannot open such data.
 */
function checkFeatureVersionIsCurrent({ counted, upgrades }: RunningCluster): Refused | undefined {
  const outdated = runningMembers(counted).filter(
    ([name, { features }]) =>
      features !== undefined && upgrades[name] !== undefined && features !== upgrades[name].from,
  );
  const [first] = outdated;
  if (!first) return undefined;
  return new Refused(
    "cannot upgrade to a new major version until the feature compatibility version matches the installed version",
    summarizeMembers(
      outdated,
      ({ version, features }) => `on ${version} with feature compatibility version ${features}`,
    ),
    `set \`version\` back to ${JSON.stringify(upgrades[first[0]]!.from)}, revert any change of \`image\` or \`packages\`, and run \`pulumi up\` to raise the feature compatibility version. Then upgrade`,
  );
}

/**
 * Returns an error if members would be added or removed during a major upgrade. Different major versions may validate
 * the replica set configuration differently (see "Replica Set Configuration" in the MongoDB manual).
 */
function checkNoMemberChangeDuringUpgrade({ counted, sets, upgrades }: RunningCluster): Refused | undefined {
  const versions = new Set(runningMembers(counted).flatMap(([, { version }]) => version ?? []));
  // A member that lost its data is still in the configuration, so its resync is not a membership change.
  const addedOrRemoved = sets.flatMap((set) => {
    const known = membersInReplicaSetConfig(set);
    return [...set.staying, ...known].filter((name) => !set.staying.includes(name) || !known.includes(name));
  });
  if (addedOrRemoved.length === 0 || (Object.keys(upgrades).length === 0 && versions.size < 2)) return undefined;
  const installed = `the members run ${[...versions].join(" and ")}`;
  const upgrading = summarizeMembers(Object.entries(upgrades), ({ to }) => `due for an upgrade to ${to}`);
  return new Refused(
    "cannot add or remove members during a major version upgrade",
    [installed, upgrading, `${addedOrRemoved.join(", ")} would be added or removed`].filter(Boolean).join("; "),
    versions.size > 1
      ? "restore the previous list of members, and bring them all to the same version first"
      : "add or remove the members first, with the current `version`. Then upgrade in a separate `pulumi up`",
  );
}

const leavingShards = ({ sets, sharding }: RunningCluster): ReplicaSet[] =>
  sets.filter(({ name, staying }) => staying.length === 0 && sharding !== undefined && name in sharding.shards);

/** Returns an error if a shard is being removed, but no other shard remains or the balancer is off. */
function checkShardsCanDrain(cluster: RunningCluster): Refused | undefined {
  const names = leavingShards(cluster).map(({ name }) => name);
  if (names.length === 0) return undefined;
  if (!cluster.sets.some(({ isShard, staying }) => isShard && staying.length > 0))
    return new Refused(
      "cannot remove the last shard",
      `${names.join(", ")} would be removed, and no other shard would remain`,
      "keep at least one shard",
    );
  if (cluster.sharding?.balancer !== "off") return undefined;
  return new Refused(
    "cannot remove a shard while the balancer is off, because the balancer moves the shard's data",
    `the balancer is off, and ${names.join(", ")} would be removed`,
    "turn the balancer on with `sh.startBalancer()` on a router, then run `pulumi up` again",
  );
}

/**
 * Returns an error if a shard is being removed and the remaining shards lack space for its data. Assumes that the data
 * is spread evenly over the remaining shards. The step `drain` also checks that each database fits on one of them.
 */
function checkSpaceForDrain(cluster: RunningCluster): Refused | undefined {
  const spacesOf = (statuses: Statuses) => runningMembers(statuses).flatMap(([, { space }]) => space ?? []);
  const remainingShards = cluster.sets.filter(({ isShard, staying }) => isShard && staying.length > 0);
  const leaving = leavingShards(cluster).map(({ statuses }) =>
    Math.max(0, ...spacesOf(statuses).map(({ held }) => held)),
  );
  const share = leaving.reduce((sum, held) => sum + held, 0) / remainingShards.length;
  const full = remainingShards.flatMap(({ name, statuses }) => {
    const free = Math.min(...spacesOf(statuses).map((space) => space.free));
    return free < share
      ? [`${name} would receive about ${formatGib(share)}, but has only ${formatGib(free)} free`]
      : [];
  });
  if (full.length === 0) return undefined;
  return new Refused(
    "cannot remove a shard unless the remaining shards have enough free space for its data",
    full.join("; "),
    "increase `volume.size` first, in a separate `pulumi up`. Alternatively, keep more shards",
  );
}
