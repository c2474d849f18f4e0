import { assumed, lastingOf, marksOnVolume, prepared, remembered, unprepared } from "../../member/memory";
import { namesOf } from "../../member/sight";
import { groupOf, hasVolume, roleOf } from "./roles";
import { setsOf, type ReplicaSet } from "./sets";
import { serves, ups, type Sight, type Sights, type Up, type View } from "./sight";

/** What is seen of a new server. */
export const blank: Sight = { is: "down", data: false, ...unprepared };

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

/** What a preview takes the members for: `assumed` says how, and replica sets have come to agree. */
export const recall = (
  names: string[],
  seen: Record<string, Sight | undefined>,
  leaving: string[] = [],
): Record<string, Sight> =>
  agreed(
    assumed<Sight>(names, seen, leaving, {
      blank,
      isIn: serves,
      comes: ({ is }) => is === "starting",
      well: (name, sight) => ({
        ...well(names, name),
        ...(sight && "installed" in sight && lastingOf(sight, ["left"])),
      }),
    }),
  );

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

/**
 * What is remembered: how far data have come, and how many there are, is news at each look. Without a primary they get no
 * further, and a person may have to decide by how far they are.
 */
export function kept(seen: Record<string, Sight>): Record<string, Sight> {
  const stuck = ups(Object.entries(seen)).filter(([, { hasNoPrimary }]) => hasNoPrimary);
  return {
    ...remembered(seen, ["away", "optime", "space"]),
    ...remembered(Object.fromEntries(stuck), ["away", "space"]),
  };
}

/** What others see of members that are gone with their volumes: they do not answer, and another is primary. */
export const bereft = (others: Record<string, Sight>): Record<string, Sight> => agreed(Object.entries(others));

/** What is seen of a member whose server was made again over its volume. */
export function underNew(sight: Sight): Sight {
  if (!("installed" in sight)) return sight.is === "foreign" ? sight : blank;
  return { is: "down", data: sight.is === "down" ? sight.data : true, ...marksOnVolume(sight) };
}

/** What is seen of a cluster that was stopped in order. */
export const stopped = (names: string[]): Record<string, Sight> =>
  Object.fromEntries(names.map((name) => [name, { is: "down", data: true, ...prepared, held: true }]));
