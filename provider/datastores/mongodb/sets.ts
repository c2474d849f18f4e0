import { namesOf, namesWhere } from "../../member/status";
import { groupOf, hasVolume, roleOf } from "./roles";
import { serves, runningMembers, type Sharding, type Statuses, type RunningStatus } from "./status";

/** A replica set: the config servers, or a shard. */
export interface ReplicaSet {
  /** Its name, and that of the shard. */
  name: string;
  isShard: boolean;
  /** Its members, also those that are to leave. */
  sights: Statuses;
  /** Those of them that are wanted: none where the whole shard is to leave. */
  staying: string[];
  /** Its primary, which knows who is in it. */
  primary?: [name: string, view: RunningStatus];
}

/** The replica sets of these members: the config servers first, then the shards by their numbers. */
export function setsOf(wanted: string[], statuses: Statuses): ReplicaSet[] {
  const members = statuses.filter(([name]) => hasVolume(name));
  const isShard = (name: string) => roleOf(`${name}-1`) === "shard";
  const names = [...new Set(namesOf(members).map(groupOf))].sort(
    (a, b) => Number(isShard(a)) - Number(isShard(b)) || a.localeCompare(b, "en", { numeric: true }),
  );
  return names.map((name) => {
    const own = members.filter(([member]) => groupOf(member) === name);
    return {
      name,
      isShard: isShard(name),
      sights: own,
      staying: namesOf(own).filter((member) => wanted.includes(member)),
      primary: newest(runningMembers(own).filter(([, { state }]) => state === "primary")),
    };
  });
}

/** The member whose data are the newest. Who was primary and does not know yet that another is has an older term. */
export const newest = (views: [name: string, view: RunningStatus][]): [name: string, view: RunningStatus] | undefined =>
  [...views].sort(([, a], [, b]) => compareOptimes(b.optime, a.optime))[0];

/** Positive where `a` is later than `b`. Who tells none has the oldest. */
export function compareOptimes(a: number[] = [0, 0, 0], b: number[] = [0, 0, 0]): number {
  const index = a.findIndex((part, place) => part !== b[place]);
  return index < 0 ? 0 : a[index]! - b[index]!;
}

/** Members of a set that have all data and vote. */
export const votersIn = ({ primary, sights: statuses }: ReplicaSet): string[] =>
  namesWhere(statuses, (status, name) => serves(status) && primary !== undefined && primary[1].voters.includes(name));

/** All that a set has, whether they vote or not. */
export const entriesIn = ({ primary }: ReplicaSet): string[] =>
  primary ? [...primary[1].voters, ...primary[1].others] : [];

/** What the config servers say of the cluster; undefined before there are any. */
export const shardingOf = (sets: ReplicaSet[]): Sharding | undefined =>
  sets.find(({ isShard }) => !isShard)?.primary?.[1].sharding;

/**
 * Whether a shard has handed over its data and is out of the cluster, by our word: what it still has is nobody's, and
 * MongoDB does not take it in again with that.
 */
export const isRetired = ({ name, isShard, sights: statuses }: ReplicaSet, sharding: Sharding | undefined): boolean =>
  isShard &&
  sharding !== undefined &&
  !(name in sharding.shards) &&
  runningMembers(statuses).some(([, { left }]) => left);
