import { Refused } from "../../errors";
import type { PlanContext } from "../../member/planContext";
import { allAreSeen, noDataVanished, noVolumeIsForeign, othersServe } from "../../member/rules";
import { namesOf, namesWhere } from "../../member/status";
import type { Membership as SituationOf } from "../../member/membership";
import { hasLostMajority, votesWithoutPrimary, waysOn } from "./decision";
import { entriesIn, isRetired, votersIn, type ReplicaSet } from "./sets";
import { describeMembers, serves, runningMembers, type Sharding, type Status, type Statuses } from "./status";

interface Membership extends SituationOf<Status> {
  /** Members whose server is about to be made again. */
  replaced: string[];
}

/** The first rule that forbids to touch any member. */
export function checkSafety(membership: Membership): Refused | undefined {
  const { counted, staying, replaced } = membership;
  const idle = namesWhere(staying, (status, name) => !replaced.includes(name) && !serves(status));
  return (
    allAreSeen(membership, describeMembers) ??
    noVolumeIsForeign(counted, describeMembers) ??
    noDataVanished(membership, describeMembers, namesWhere(counted, serves)) ??
    (replaced.length > 0 ? othersServe(idle, describeMembers(counted)) : undefined)
  );
}

/** A cluster whose members run, as far as they have data. */
interface Cluster extends Pick<PlanContext<Status>, "counted" | "forgotten" | "upgrades"> {
  sets: ReplicaSet[];
  /** Undefined before there are config servers. */
  sharding?: Sharding;
}

/** The first rule that forbids to change a cluster: they are in order of what a person has to mend first. */
export function unsound(cluster: Cluster): Refused | undefined {
  const { sets, sharding } = cluster;
  // Of a shard that is out of the cluster nobody needs a majority.
  const needed = sets.filter((set) => !isRetired(set, sharding));
  const rules = [
    ...sets.map((set) => () => isOneSet(set, cluster)),
    ...needed.map((set) => () => hasPrimary(set)),
    ...needed.map((set) => () => hadNoData(set, cluster)),
    ...sets.map((set) => () => forgetsOnlyTheDead(set, cluster)),
    ...needed.map((set) => () => hasSevenVotesAtMost(set)),
    () => useTheirFeatures(cluster),
    () => areOfOneVersion(cluster),
    () => dataHaveAWay(cluster),
    () => othersHaveRoom(cluster),
  ];
  for (const rule of rules) {
    const refusal = rule();
    if (refusal) return refusal;
  }
  return undefined;
}

/** Refuses while a replica set has a member that is none of ours, or members are in sets that differ. */
function isOneSet(set: ReplicaSet, { counted, forgotten }: Cluster): Refused | undefined {
  const known = [...namesOf(counted), ...forgotten];
  const strangers = entriesIn(set).filter((name) => !known.includes(name));
  const ids = new Set(runningMembers(set.sights).flatMap(([, view]) => view.set ?? []));
  const rule = "the members of a replica set are in one set, with nobody else";
  if (ids.size > 1)
    return new Refused(
      rule,
      `${describeMembers(set.sights)}; their sets are ${[...ids].join(" and ")}`,
      "decide whose data are right, and on the others stop MongoDB and move its data aside",
    );
  if (strangers.length === 0) return undefined;
  return new Refused(
    rule,
    describeMembers(set.sights),
    `a run that was killed may have let ${strangers.join(", ")} in: set the arguments to what that run wanted, run \`pulumi up\` to its end, and change them then; else take it out with \`rs.remove\` on ${set.primary![0]}`,
  );
}

/**
 * Refuses while a replica set has no primary. Where most of its votes are gone, no plan makes one: writes that only the
 * others had would be lost, and only a person may give them up.
 */
function hasPrimary(set: ReplicaSet): Refused | undefined {
  const { name, sights: statuses } = set;
  const votes = votesWithoutPrimary(set);
  if (!votes) return undefined;
  if (!hasLostMajority(set))
    return new Refused(
      "a replica set is changed only while it has a primary",
      describeMembers(statuses),
      `run \`pulumi up\` again: an election takes seconds. If ${name} still has none then, let its members reach each other`,
    );
  return new Refused(
    "a replica set that has lost most of its votes goes on only by a person's decision",
    `${votes.there.length} of ${votes.voters.length} votes of ${name} are there; ${describeMembers(statuses)}`,
    waysOn(set),
  );
}

/** Refuses to begin a replica set where there was one: the empty one would take the place of its data. */
function hadNoData(
  { name, isShard, primary, sights: statuses }: ReplicaSet,
  { sets, sharding }: Cluster,
): Refused | undefined {
  // No shard is begun before the config servers are.
  const others = sets.filter(
    (set) => set.isShard && runningMembers(set.sights).some(([, view]) => view.set !== undefined),
  );
  const hadSome = isShard ? sharding !== undefined && name in sharding.shards : others.length > 0;
  if (primary || !hadSome) return undefined;
  return new Refused(
    "a replica set is begun only where there was none",
    isShard
      ? `the cluster has shard ${name}; ${describeMembers(statuses)}`
      : `shards have data: ${others.map((set) => set.name).join(", ")}; ${describeMembers(statuses)}`,
    `attach the volumes that hold the data of ${namesOf(statuses).join(", ")}. If they are lost, restore a backup in a new cluster`,
  );
}

/** Refuses to forget a member that its primary still reaches: it has a vote, and may take writes. */
function forgetsOnlyTheDead(set: ReplicaSet, { forgotten }: Cluster): Refused | undefined {
  const away = set.primary?.[1].away ?? [];
  const alive = entriesIn(set).filter((name) => forgotten.includes(name) && !away.includes(name));
  if (alive.length === 0) return undefined;
  return new Refused(
    "a member is forgotten only once its replica set does not reach it",
    `${alive.join(", ")} cannot be seen from here, and answers ${set.primary![0]}`,
    "power it off with `openstack server stop`, then run `pulumi up` again; or mend its network and take it out of `forget`",
  );
}

/** Refuses what MongoDB refuses: an eighth vote. All that come do so before anybody leaves. */
function hasSevenVotesAtMost(set: ReplicaSet): Refused | undefined {
  const all = new Set([...votersIn(set), ...set.staying]);
  if (all.size <= 7) return undefined;
  return new Refused(
    "a replica set has seven votes at most, also while members come and go",
    `${set.name} would have ${[...all].join(", ")}`,
    "let members leave first, in a `pulumi up` of its own",
  );
}

/**
 * Refuses another major version while data do not use the features of the present one: the next one does not open what
 * is two behind.
 */
function useTheirFeatures({ counted, upgrades: hop }: Cluster): Refused | undefined {
  const late = runningMembers(counted).filter(
    ([name, { features }]) => features !== undefined && hop[name] !== undefined && features !== hop[name].from,
  );
  const [first] = late;
  if (!first) return undefined;
  return new Refused(
    "another major version comes only once data use the features of the present one",
    late.map(([name, { version, features }]) => `${name} has ${version} with the features of ${features}`).join("; "),
    `set \`version\` to ${JSON.stringify(hop[first[0]]!.from)} and \`image\` back first: that \`pulumi up\` ends with it`,
  );
}

/**
 * Refuses to change who is in a replica set while members have different major versions, which may judge that
 * differently (MongoDB: Replica Set Configuration).
 */
function areOfOneVersion({ counted, sets, upgrades: hop }: Cluster): Refused | undefined {
  const versions = new Set(runningMembers(counted).flatMap(([, { version }]) => version ?? []));
  // One that has lost its data is in its set as before.
  const movers = sets.flatMap((set) => {
    const known = entriesIn(set);
    return [...set.staying, ...known].filter((name) => !set.staying.includes(name) || !known.includes(name));
  });
  if (movers.length === 0 || (Object.keys(hop).length === 0 && versions.size < 2)) return undefined;
  const to = Object.entries(hop).map(([name, change]) => `${name} would get ${change.to}`);
  return new Refused(
    "members come and go only while all have one major version",
    [`there is ${[...versions].join(" and ")}`, ...to, `${movers.join(", ")} would come or go`].join("; "),
    versions.size > 1
      ? "bring all to one version first, with the members that there were"
      : "let members come and go first, with the `version` and `image` that the others have, and change these in a `pulumi up` of its own",
  );
}

const leavingShards = ({ sets, sharding }: Cluster): ReplicaSet[] =>
  sets.filter(({ name, staying }) => staying.length === 0 && sharding !== undefined && name in sharding.shards);

/** Refuses to have a shard leave whose data would stay where they are. */
function dataHaveAWay(cluster: Cluster): Refused | undefined {
  const names = leavingShards(cluster).map(({ name }) => name);
  if (names.length === 0) return undefined;
  if (!cluster.sets.some(({ isShard, staying }) => isShard && staying.length > 0))
    return new Refused(
      "the last shard does not leave",
      `${names.join(", ")} would leave, and no other is wanted`,
      "keep one shard",
    );
  if (cluster.sharding?.balancer !== "off") return undefined;
  return new Refused(
    "a shard leaves only while the balancer is on, which moves its data",
    `the balancer is off, and ${names.join(", ")} would leave`,
    "turn it on with `sh.startBalancer()` on a router, then run `pulumi up` again",
  );
}

/** Refuses to have a shard leave whose data have no room at the others. They are taken to be dealt evenly. */
function othersHaveRoom(cluster: Cluster): Refused | undefined {
  const spacesOf = (statuses: Statuses) => runningMembers(statuses).flatMap(([, { space }]) => space ?? []);
  const heirs = cluster.sets.filter(({ isShard, staying }) => isShard && staying.length > 0);
  const leaving = leavingShards(cluster).map(({ sights: statuses }) =>
    Math.max(0, ...spacesOf(statuses).map(({ held }) => held)),
  );
  const share = leaving.reduce((sum, held) => sum + held, 0) / heirs.length;
  const full = heirs.flatMap(({ name, sights: statuses }) => {
    const free = Math.min(...spacesOf(statuses).map((space) => space.free));
    return free < share ? [`${name} would get about ${gib(share)}, and has ${gib(free)} free`] : [];
  });
  if (full.length === 0) return undefined;
  return new Refused(
    "a shard leaves only where the others have room for its data",
    full.join("; "),
    "raise `volume.size` first, in a `pulumi up` of its own, or keep more shards",
  );
}

const gib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(1)} GiB`;
