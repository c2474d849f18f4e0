import { namesOf, namesWhere } from "../../member/status";
import { inBatches, oneByOne, together, type Step } from "../../planning/step";
import { groupOf } from "./roles";
import { entriesIn, isRetired, votersIn, type ReplicaSet } from "./sets";
import { runningMembers, type Sharding, type Statuses } from "./status";

/** Who is in which replica set, which shards the cluster has, and who is wanted. */
interface Membership {
  sets: ReplicaSet[];
  /** Undefined before there are config servers. */
  sharding?: Sharding;
  staying: Statuses;
  leaving: Statuses;
}

/** The steps that bring the wanted members into a replica set. */
type Filling = "bootstrap" | "initiate" | "remove" | "join";

/** Sets aside what members took along when they left. A shard that was out of the cluster first stops for that. */
export function cleanReturned(membership: Membership): Step<"leave" | "clean">[] {
  const { sets, sharding, staying } = membership;
  const retired = sets.filter((set) => isRetired(set, sharding)).flatMap((set) => set.staying);
  const running = namesWhere(staying, ({ is }, name) => retired.includes(name) && is === "up");
  const former = formerMembers(membership);
  const stopping = namesOf(runningMembers(former));
  const left = namesWhere([...staying, ...former], (status) => status.is === "down" && status.left);
  return [
    ...together("leave", stopping).map((step) => ({ ...step, argument: "shard" })),
    ...together("leave", running).map((step) => ({ ...step, argument: "shard", note: "they join anew" })),
    ...together("clean", [...running, ...stopping, ...left]),
  ];
}

/**
 * Returns the unwanted members of shards that the cluster has removed and that are now initiated again with fewer
 * members. They must stop and set their data aside first, because no replica set is initiated beside a member with data.
 */
function formerMembers({ sets, sharding, leaving }: Membership): Statuses {
  const isRemoved = (set: ReplicaSet) => set.isShard && sharding !== undefined && !(set.name in sharding.shards);
  const returning = sets
    .filter((set) => set.staying.length > 0 && isRemoved(set) && (isRetired(set, sharding) || !set.primary))
    .map(({ name }) => name);
  return leaving.filter(([name]) => returning.includes(groupOf(name)));
}

/**
 * Brings all wanted members into their replica sets: one of each shard at a time, for a set changes one vote at a time,
 * and who gives its data to two has twice the work. The config servers come first.
 */
export function fillSets({ sets, sharding }: Membership): Step<Filling>[] {
  const queueOf = (set: ReplicaSet) => fillSet(isRetired(set, sharding) ? { ...set, primary: undefined } : set);
  const [config, shards] = [false, true].map((isShard) => sets.filter((set) => set.isShard === isShard).map(queueOf));
  return [config!, shards!].flatMap((queues) => inBatches(queues, Infinity, []));
}

/** Rounds in which a replica set is begun or mended, and grows. */
function fillSet(set: ReplicaSet): Step<Filling>[][] {
  const { isShard, primary, sights: statuses, staying } = set;
  const voters = votersIn(set);
  const known = entriesIn(set);
  const missing = staying.filter((name) => !voters.includes(name));
  if (!primary) {
    const [first, ...others] = missing;
    return [
      ...together<Filling>(isShard ? "initiate" : "bootstrap", first ? [first] : []),
      ...oneByOne<Filling>("join", others),
    ].map((step) => [step]);
  }
  const alive = namesWhere(statuses, ({ is }) => is === "up");
  const dead = known.filter((name) => !staying.includes(name) && !alive.includes(name));
  const lost = missing.filter((name) => known.includes(name));
  return [
    ...dead.map((name) => ({
      do: "remove" as const,
      on: [primary[0]],
      argument: name,
      note: `${name} is gone for good`,
    })),
    ...oneByOne("join", lost).map((step) => ({ ...step, note: "gets all data from the others" })),
    ...oneByOne(
      "join",
      missing.filter((name) => !lost.includes(name)),
    ),
  ].map((step) => [step]);
}

/** Adds shards to the cluster, and keeps those that were on their way out of it: no volume says then that it left. */
export const addShards = ({ sets, sharding }: Membership): Step<"add">[] =>
  sets
    .filter(({ name, isShard, staying }) => isShard && staying.length > 0 && sharding?.shards[name] !== "serves")
    .map(({ name, staying }) => ({
      do: "add",
      on: staying,
      argument: name,
      note: sharding?.shards[name] === "drains" ? `shard ${name} stays` : `shard ${name}`,
    }));

/** Members that are no longer wanted leave: of a replica set in turn, its primary last; a shard once others have its data. */
export function letLeave(membership: Membership): Step<"drain" | "leave">[] {
  const { sets, sharding, leaving } = membership;
  const stopped = namesOf(formerMembers(membership));
  const running = namesWhere(leaving, ({ is }, name) => is === "up" && !stopped.includes(name));
  const primaries = sets.flatMap(({ primary }) => primary?.[0] ?? []);
  const shards = sets.filter(({ staying }) => staying.length === 0);
  const isAlone = (name: string) => !shards.some((set) => set.name === groupOf(name));
  const alone = running.filter(isAlone);
  return [
    ...oneByOne("leave", [
      ...alone.filter((name) => !primaries.includes(name)),
      ...alone.filter((name) => primaries.includes(name)),
    ]),
    ...shards.flatMap(({ name, sights: statuses }) => {
      const on = namesOf(runningMembers(statuses));
      const drains = sharding !== undefined && name in sharding.shards;
      return [
        ...together("drain", drains ? on : []).map((step) => ({
          ...step,
          argument: name,
          note: "their data go to the other shards",
        })),
        ...together("leave", on).map((step) => ({ ...step, argument: "shard" })),
      ];
    }),
  ];
}
