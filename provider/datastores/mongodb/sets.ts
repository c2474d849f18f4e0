import { memberNamesFromStatuses, memberNamesWhere } from "../../member/status";
import { memberGroupNameOf, memberHasDataVolume, roleOf } from "./roles";
import { isServingClients, runningMembers, type ShardingState, type Statuses, type RunningStatus } from "./status";

/** A replica set: the config servers, a shard, or a plain one. */
export interface ReplicaSet {
  /** The name of the replica set. For a shard, this is also the shard's name. */
  name: string;
  isShard: boolean;
  /** The statuses of the set's members, including members that are being removed. */
  statuses: Statuses;
  /** The names of the members that the set should have. Empty if the whole shard is being removed. */
  staying: string[];
  /** The primary, whose view of the replica set's membership is authoritative. */
  primary?: [name: string, view: RunningStatus];
}

/** Groups members into replica sets: the config servers first, then the shards in numeric order. */
export function groupIntoReplicaSets(desiredMembers: string[], statuses: Statuses): ReplicaSet[] {
  const members = statuses.filter(([name]) => memberHasDataVolume(name));
  const isShard = (name: string) => roleOf(`${name}-1`) === "shard";
  const names = [...new Set(memberNamesFromStatuses(members).map(memberGroupNameOf))].sort(
    (a, b) => Number(isShard(a)) - Number(isShard(b)) || a.localeCompare(b, "en", { numeric: true }),
  );
  return names.map((name) => {
    const setMembers = members.filter(([member]) => memberGroupNameOf(member) === name);
    return {
      name,
      isShard: isShard(name),
      statuses: setMembers,
      staying: memberNamesFromStatuses(setMembers).filter((member) => desiredMembers.includes(member)),
      primary: memberWithNewestData(runningMembers(setMembers).filter(([, { state }]) => state === "primary")),
    };
  });
}

/**
 * Returns the member with the newest data, which is the one with the latest optime. The election term is compared
 * first, so the current primary wins over a former primary that has not stepped down yet.
 */
export const memberWithNewestData = (
  views: [name: string, view: RunningStatus][],
): [name: string, view: RunningStatus] | undefined =>
  [...views].sort(([, a], [, b]) => compareOptimes(b.optime, a.optime))[0];

/** Returns a positive number if `a` is later than `b`. A missing optime counts as the oldest. */
export function compareOptimes(a: number[] = [0, 0, 0], b: number[] = [0, 0, 0]): number {
  const index = a.findIndex((part, position) => part !== b[position]);
  return index < 0 ? 0 : a[index]! - b[index]!;
}

/** Returns the members of a replica set that have a vote and a full copy of the data. */
export const syncedVotersOf = ({ primary, statuses }: ReplicaSet): string[] =>
  memberNamesWhere(
    statuses,
    (status, name) => isServingClients(status) && primary !== undefined && primary[1].voters.includes(name),
  );

/** Returns all members in the primary's replica set configuration, voting or not. */
export const membersInReplicaSetConfig = ({ primary }: ReplicaSet): string[] =>
  primary ? [...primary[1].voters, ...primary[1].others] : [];

/** Returns the shards and balancer state that the config servers report, or undefined if they have no primary. */
export const shardingStateOf = (sets: ReplicaSet[]): ShardingState | undefined =>
  sets.find(({ isShard }) => !isShard)?.primary?.[1].sharding;

/**
 * Returns whether the provider has already drained this shard and removed it from the cluster. Any data that is still
 * on the shard's members is obsolete, and MongoDB refuses to add the shard again with that data.
 */
export const isRemovedShard = ({ name, isShard, statuses }: ReplicaSet, sharding: ShardingState | undefined): boolean =>
  isShard &&
  sharding !== undefined &&
  !(name in sharding.shards) &&
  runningMembers(statuses).some(([, { left }]) => left);
