/** The number of hash slots in a cluster (Redis: Cluster specification, Key distribution model). */
export const slotCount = 16384;

/** A set of slots, as inclusive ranges in ascending order that neither overlap nor touch. */
export type Slots = readonly (readonly [first: number, last: number])[];

export const countSlots = (slots: Slots): number => slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);

/** Formats slots in Redis's notation: `0-5460 5500`. */
export const formatSlots = (slots: Slots): string =>
  slots.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)).join(" ");

export const parseSlots = (text: string): Slots =>
  unionSlots(
    text
      .split(/[ ,]+/)
      .filter(Boolean)
      .map((range) => {
        const [first = "", last = first] = range.split("-");
        return [Number(first), Number(last)] as const;
      }),
  );

/** Returns the union of the given slot sets. */
export function unionSlots(...all: Slots[]): Slots {
  const ranges: [number, number][] = [];
  for (const [first, last] of all.flat().sort(([a], [b]) => a - b)) {
    const before = ranges.at(-1);
    if (before && first <= before[1] + 1) before[1] = Math.max(before[1], last);
    else ranges.push([first, last]);
  }
  return ranges;
}

/** Splits a slot set into its first `size` slots and the rest. */
export function splitSlots(slots: Slots, size: number): [some: Slots, rest: Slots] {
  const some: (readonly [number, number])[] = [];
  const rest: (readonly [number, number])[] = [];
  for (const [first, last] of slots) {
    const taken = Math.min(Math.max(size - countSlots(some), 0), last - first + 1);
    if (taken > 0) some.push([first, first + taken - 1]);
    if (first + taken <= last) rest.push([first + taken, last]);
  }
  return [some, rest];
}

/** Returns all slots that are not in `slots`. */
export function complementSlots(slots: Slots): Slots {
  const gaps: (readonly [number, number])[] = [];
  let next = 0;
  for (const [first, last] of slots) {
    if (first > next) gaps.push([next, first - 1]);
    next = last + 1;
  }
  return next < slotCount ? [...gaps, [next, slotCount - 1]] : gaps;
}

/** Returns the slots that are in `slots` but not in `others`. */
export const subtractSlots = (slots: Slots, others: Slots): Slots =>
  complementSlots(unionSlots(complementSlots(slots), others));

/** Returns the slots that are in both sets. */
export const intersectSlots = (some: Slots, others: Slots): Slots =>
  complementSlots(unionSlots(complementSlots(some), complementSlots(others)));

export const hasSlot = (slots: Slots, slot: number): boolean =>
  slots.some(([first, last]) => first <= slot && slot <= last);

/**
 * Divides all slots into one contiguous range per shard. The first shards get one extra slot each if there is a
 * remainder.
 */
export function divideSlotsEvenly(shards: number): Slots[] {
  const shares: Slots[] = [];
  let rest: Slots = [[0, slotCount - 1]];
  for (let left = shards; left > 0; left--) {
    const [some, others] = splitSlots(rest, Math.ceil(countSlots(rest) / left));
    shares.push(some);
    rest = others;
  }
  return shares;
}

export interface Move<Shard> {
  from: Shard;
  to: Shard;
  slots: Slots;
}

/** The fraction by which a shard may deviate from its share of the slots before the cluster is rebalanced. */
const tolerance = 0.02;

/**
 * Returns the slot migrations that give each shard in `wanted` an equal share, and leave other shards without slots. As
 * few slots as possible are migrated. The result is empty if the shares are already within `tolerance`.
 */
export function planRebalance<Shard>(owned: ReadonlyMap<Shard, Slots>, wanted: readonly Shard[]): Move<Shard>[] {
  const slotsOf = (shard: Shard) => owned.get(shard) ?? [];
  const leaving = [...owned.keys()].filter((shard) => !wanted.includes(shard) && countSlots(slotsOf(shard)) > 0);
  const share = slotCount / wanted.length;
  if (
    leaving.length === 0 &&
    wanted.every((shard) => Math.abs(countSlots(slotsOf(shard)) - share) <= Math.max(1, share * tolerance))
  )
    return [];
  // The shards that own the most slots keep the remainder.
  const largestFirst = [...wanted].sort((a, b) => countSlots(slotsOf(b)) - countSlots(slotsOf(a)));
  const target = new Map(
    largestFirst.map((shard, index) => [shard, Math.floor(share) + (index < slotCount % wanted.length ? 1 : 0)]),
  );
  // The largest surplus goes first, so that each target needs few migrations.
  const surpluses = [...leaving, ...largestFirst]
    .map((shard) => ({
      shard,
      slots: splitSlots(slotsOf(shard), Math.max(0, countSlots(slotsOf(shard)) - (target.get(shard) ?? 0)))[0],
    }))
    .sort((a, b) => countSlots(b.slots) - countSlots(a.slots));
  const planned: Move<Shard>[] = [];
  for (const to of wanted) {
    let deficit = target.get(to)! - countSlots(slotsOf(to));
    for (const source of surpluses) {
      if (deficit <= 0) break;
      const [slots, rest] = splitSlots(source.slots, deficit);
      if (countSlots(slots) === 0) continue;
      planned.push({ from: source.shard, to, slots });
      source.slots = rest;
      deficit -= countSlots(slots);
    }
  }
  return planned;
}
