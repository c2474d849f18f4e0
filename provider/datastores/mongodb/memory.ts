import { defaultModel, lastingOf, prepared, type Model } from "../../member/memory";
import { namesOf } from "../../member/sight";
import { groupOf, hasVolume, roleOf } from "./roles";
import { setsOf, type ReplicaSet } from "./sets";
import { serves, ups, type Sight, type Sights, type Up, type View } from "./sight";

/** The preview model of MongoDB's members. */
export const model: Model<Sight> = {
  ...defaultModel,
  healthy: (name, members, last) => ({
    ...well(members, name),
    ...(last && "installed" in last && lastingOf(last, ["left"])),
  }),
  isServing: serves,
  // Without a primary the optime stands still, and the user may need it to choose a member to recover from.
  volatileFields: (status) =>
    status.is === "up" && status.hasNoPrimary ? ["away", "space"] : ["away", "optime", "space"],
  settle: agreed,
  afterLoss: (others) => agreed(Object.entries(others)),
};

/** A member of a cluster of these that lacks nothing. */
function well(names: string[], name: string): Up {
  const view = { is: "up" as const, others: [], secured: true, current: true, ...prepared };
  if (!hasVolume(name)) return { ...view, state: "routes", voters: [] };
  const group = groupOf(name);
  const shards = names.filter((each) => roleOf(each) === "shard").map(groupOf);
  return {
    ...view,
    state: "secondary",
    set: `known-${group}`,
    voters: names.filter((each) => groupOf(each) === group),
    ...(roleOf(name) === "config" && {
      sharding: { shards: Object.fromEntries(shards.map((shard) => [shard, "serves"])), balancer: "on" },
    }),
  };
}

/** What is seen once the members of each replica set agree on a primary, and on who does not answer. */
function agreed(sights: Sights): Record<string, Sight> {
  const sets = new Map(setsOf([], sights).map((set) => [set.name, set]));
  return Object.fromEntries(
    sights.map(([name, sight]) => {
      const set = sets.get(groupOf(name));
      return [name, set && sight.is === "up" && serves(sight) ? { ...sight, ...placeIn(set, name) } : sight];
    }),
  );
}

/** What a member that serves says of its set then. Without most of the votes nobody is primary. */
function placeIn({ primary, sights }: ReplicaSet, name: string): Partial<View> {
  const serving = ups(sights).filter(([, sight]) => serves(sight));
  // Of those that were looked at rather than assumed to be well.
  const [leader, teller] = primary ?? serving.find(([, { set }]) => !set?.startsWith("known-")) ?? serving[0]!;
  const voters = [...new Set([...teller.voters, ...namesOf(serving).filter((each) => !teller.others.includes(each))])];
  const away = voters.filter((each) => !namesOf(serving).includes(each));
  const isPrimary = name === leader && away.length < voters.length / 2;
  const { set, others, sharding } = teller;
  return {
    ...{ state: isPrimary ? "primary" : "secondary", set, voters, others },
    ...(isPrimary && away.length > 0 && { away }),
    ...(sharding && { sharding }),
  };
}
