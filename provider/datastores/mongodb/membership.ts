import { memberNamesFromStatuses, memberNamesWhere } from "../../member/status";
import { batchRollingUpdateSteps, sequentialSteps, parallelSteps, type Step } from "../../planning/step";
import { memberGroupNameOf } from "./roles";
import { membersInReplicaSetConfig, isRemovedShard, syncedVotersOf, type ReplicaSet } from "./sets";
import { runningMembers, type ShardingState, type Statuses } from "./status";

/** The cluster's replica sets and shards, and its members split into those to keep and those to remove. */
interface Membership {
  sets: ReplicaSet[];
  /** Undefined until the config servers are running. */
  sharding?: ShardingState;
  staying: Statuses;
  leaving: Statuses;
}

/** The plan actions that initiate a replica set, add members to it, or remove lost members from it. */
type FillAction = "bootstrap" | "initiate" | "remove" | "reset" | "join";

/**
 * Returns the steps that move obsolete data aside on members that were removed earlier and are now being added again.
 * If such a member is still running, as can happen when its whole shard was removed, it is stopped first.
 */
export function planCleanupOfRejoiningMembers(membership: Membership): Step<"leave" | "clean">[] {
  const { sets, sharding, staying } = membership;
  const retired = sets.filter((set) => isRemovedShard(set, sharding)).flatMap((set) => set.staying);
  const running = memberNamesWhere(staying, ({ is }, name) => retired.includes(name) && is === "up");
  const former = formerMembers(membership);
  const stopping = memberNamesFromStatuses(runningMembers(former));
  const left = memberNamesWhere([...staying, ...former], (status) => status.is === "down" && status.left);
  return [
    ...parallelSteps("leave", stopping).map((step) => ({ ...step, argument: "shard" })),
    ...parallelSteps("leave", running).map((step) => ({
      ...step,
      argument: "shard",
      note: "they will rejoin without their old data",
    })),
    ...parallelSteps("clean", [...running, ...stopping, ...left]),
  ];
}

/**
 * Returns the members that are left over when a removed shard is added again with fewer members. For example, if the
 * shard had five members and comes back with three, the other two are left over.
 *
 * These members must stop and move their data aside, because a replica set is not initiated while any member has data.
 */
function formerMembers({ sets, sharding, leaving }: Membership): Statuses {
  const isRemoved = (set: ReplicaSet) => set.isShard && sharding !== undefined && !(set.name in sharding.shards);
  const returning = sets
    .filter((set) => set.staying.length > 0 && isRemoved(set) && (isRemovedShard(set, sharding) || !set.primary))
    .map(({ name }) => name);
  return leaving.filter(([name]) => returning.includes(memberGroupNameOf(name)));
}

/**
 * Returns the steps that add all desired members to their replica sets, config servers first. Each set adds one member
 * at a time, for two reasons:
 *
 * - MongoDB allows only one voting member to change per reconfiguration.
 * - Two initial syncs at once would double the load on the sync source.
 */
export function planReplicaSetJoins({ sets, sharding }: Membership): Step<FillAction>[] {
  const queueOf = (set: ReplicaSet) =>
    planFillRounds(isRemovedShard(set, sharding) ? { ...set, primary: undefined } : set);
  const [config, shards] = [false, true].map((isShard) => sets.filter((set) => set.isShard === isShard).map(queueOf));
  return [config!, shards!].flatMap((queues) => batchRollingUpdateSteps(queues, Infinity, []));
}

/**
 * Returns the steps that initiate or repair one replica set and add its missing members. The result is a list of rounds
 * that run in order. Each round has a single step.
 */
function planFillRounds(set: ReplicaSet): Step<FillAction>[][] {
  const { isShard, primary, statuses, staying } = set;
  const voters = syncedVotersOf(set);
  const configuredMembers = membersInReplicaSetConfig(set);
  const missing = staying.filter((name) => !voters.includes(name));
  if (!primary) {
    const [first, ...others] = missing;
    return [
      ...parallelSteps<FillAction>(isShard ? "initiate" : "bootstrap", first ? [first] : []),
      ...sequentialSteps<FillAction>("join", others),
    ].map((step) => [step]);
  }
  const alive = memberNamesWhere(statuses, ({ is }) => is === "up");
  const dead = configuredMembers.filter((name) => !staying.includes(name) && !alive.includes(name));
  const lost = missing.filter((name) => configuredMembers.includes(name));
  const stale = memberNamesWhere(statuses, (status) => status.is === "up" && status.stale === true);
  return [
    ...dead.map((name) => ({
      do: "remove" as const,
      on: [primary[0]],
      argument: name,
      note: `${name} is permanently lost`,
    })),
    ...lost.flatMap((name): Step<FillAction>[] => [
      ...parallelSteps("reset", stale.includes(name) ? [name] : []).map((step) => ({
        ...step,
        note: "has fallen off the oplog; its data are moved aside",
      })),
      { do: "join", on: [name], note: "resyncs all data from the other members" },
    ]),
    ...sequentialSteps(
      "join",
      missing.filter((name) => !lost.includes(name)),
    ),
  ].map((step) => [step]);
}

/**
 * Returns an `add` step for each desired shard that is new or draining. For a draining shard, the step cancels the
 * removal.
 */
export const planShardAdditions = ({ sets, sharding }: Membership): Step<"add">[] =>
  sets
    .filter(({ name, isShard, staying }) => isShard && staying.length > 0 && sharding?.shards[name] !== "serves")
    .map(({ name, staying }) => ({
      do: "add",
      on: staying,
      argument: name,
      note: sharding?.shards[name] === "drains" ? `cancels the removal of shard ${name}` : `shard ${name}`,
    }));

/**
 * Returns the steps that remove unwanted members.
 *
 * - If a replica set only shrinks, its members are removed one at a time, the primary last.
 * - If a whole shard is removed, its data first moves to the other shards.
 */
export function planMemberRemovals(membership: Membership): Step<"drain" | "leave">[] {
  const { sets, sharding, leaving } = membership;
  const stopped = memberNamesFromStatuses(formerMembers(membership));
  const running = memberNamesWhere(leaving, ({ is }, name) => is === "up" && !stopped.includes(name));
  const primaries = sets.flatMap(({ primary }) => primary?.[0] ?? []);
  const leavingShards = sets.filter(({ staying }) => staying.length === 0);
  const isInRemainingSet = (name: string) => !leavingShards.some((set) => set.name === memberGroupNameOf(name));
  const leavingIndividually = running.filter(isInRemainingSet);
  return [
    ...sequentialSteps("leave", [
      ...leavingIndividually.filter((name) => !primaries.includes(name)),
      ...leavingIndividually.filter((name) => primaries.includes(name)),
    ]),
    ...leavingShards.flatMap(({ name, statuses }) => {
      const on = memberNamesFromStatuses(runningMembers(statuses));
      const needsDrain = sharding !== undefined && name in sharding.shards;
      return [
        ...parallelSteps("drain", needsDrain ? on : []).map((step) => ({
          ...step,
          argument: name,
          note: "moves their data to the other shards",
        })),
        ...parallelSteps("leave", on).map((step) => ({ ...step, argument: "shard" })),
      ];
    }),
  ];
}
