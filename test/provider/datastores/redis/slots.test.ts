import { deepEqual, equal, ok } from "node:assert/strict";
import fc from "fast-check";
import {
  intersectSlots,
  countSlots,
  divideSlotsEvenly,
  unionSlots,
  complementSlots,
  planRebalance,
  splitSlots,
  parseSlots,
  slotCount,
  formatSlots,
  type Move,
  type Slots,
} from "../../../../provider/datastores/redis/slots/slots";

/** Any set of slots, as few or many ranges. */
const any = fc
  .uniqueArray(fc.integer({ min: 0, max: slotCount - 1 }), { maxLength: 30 })
  .map((slots) => unionSlots(slots.map((slot) => [slot, slot])));
/** All slots, distributed in ranges among the given number of shards. */
const dealt = (shards: number) =>
  fc.array(fc.integer({ min: 0, max: shards - 1 }), { minLength: 1, maxLength: 40 }).map((owners) => {
    const owned = new Map<number, Slots>(Array.from({ length: shards }, (_, shard) => [shard, []]));
    const piece = Math.ceil(slotCount / owners.length);
    owners.forEach((shard, index) => {
      const [first, last] = [index * piece, Math.min(slotCount, (index + 1) * piece) - 1];
      if (first <= last) owned.set(shard, unionSlots(owned.get(shard)!, [[first, last]]));
    });
    return owned;
  });
const after = <Shard>(owned: ReadonlyMap<Shard, Slots>, planned: Move<Shard>[]) => {
  const now = new Map(owned);
  for (const { from, to, slots } of planned) {
    now.set(from, without(now.get(from)!, slots));
    now.set(to, unionSlots(now.get(to) ?? [], slots));
  }
  return now;
};
/** Returns the slots that are in `slots` but not in `others`. */
const without = (slots: Slots, others: Slots): Slots => complementSlots(unionSlots(complementSlots(slots), others));

describe("slots", () => {
  it("are parsed in the format that Redis prints", () => {
    deepEqual(parseSlots("0-5460 5462"), [
      [0, 5460],
      [5462, 5462],
    ]);
    deepEqual(parseSlots(""), []);
    fc.assert(fc.property(any, (slots) => deepEqual(parseSlots(formatSlots(slots)), slots)));
  });

  it("are neither lost nor added by a union", () =>
    fc.assert(
      fc.property(any, any, (some, others) => {
        deepEqual(unionSlots(some, others), unionSlots(others, some));
        equal(countSlots(unionSlots(some, complementSlots(some))), slotCount);
        equal(countSlots(some) + countSlots(complementSlots(some)), slotCount);
      }),
    ));

  it("intersect as one set minus the complement of the other", () =>
    fc.assert(
      fc.property(any, any, (some, others) => {
        deepEqual(intersectSlots(some, others), without(some, complementSlots(others)));
        equal(
          countSlots(intersectSlots(some, others)) + countSlots(unionSlots(some, others)),
          countSlots(some) + countSlots(others),
        );
      }),
    ));

  it("are preserved by a split", () =>
    fc.assert(
      fc.property(any, fc.nat(40), (slots, many) => {
        const [some, rest] = splitSlots(slots, many);
        equal(countSlots(some), Math.min(many, countSlots(slots)));
        deepEqual(unionSlots(some, rest), slots);
      }),
    ));

  for (let shards = 3; shards <= 64; shards++)
    it(`are divided among ${shards} shards in single ranges whose sizes differ by at most one`, () => {
      const all = divideSlotsEvenly(shards);
      equal(all.length, shards);
      deepEqual(unionSlots(...all), [[0, slotCount - 1]]);
      equal(
        all.reduce((sum, slots) => sum + countSlots(slots), 0),
        slotCount,
      );
      ok(all.every((slots) => slots.length === 1));
      const counts = all.map(countSlots);
      ok(Math.max(...counts) - Math.min(...counts) <= 1);
    });

  describe("in a rebalance", () => {
    const cases = fc.integer({ min: 3, max: 9 }).chain((there) =>
      fc.record({
        owned: dealt(there),
        wanted: fc.shuffledSubarray(
          Array.from({ length: there + 3 }, (_, shard) => shard),
          { minLength: 3 },
        ),
      }),
    );

    it("end up evenly on the desired shards, and on no others", () =>
      fc.assert(
        fc.property(cases, ({ owned, wanted }) => {
          const now = after(owned, planRebalance(owned, wanted));
          for (const [shard, slots] of now) if (!wanted.includes(shard)) equal(countSlots(slots), 0);
          const share = slotCount / wanted.length;
          for (const shard of wanted)
            ok(Math.abs(countSlots(now.get(shard) ?? []) - share) <= Math.max(1, share * 0.02), `${shard} of ${share}`);
          deepEqual(unionSlots(...now.values()), [[0, slotCount - 1]]);
        }),
      ));

    it("move at most once, from their owner to a different shard", () =>
      fc.assert(
        fc.property(cases, ({ owned, wanted }) => {
          const planned = planRebalance(owned, wanted);
          let now: ReadonlyMap<number, Slots> = owned;
          for (const move of planned) {
            deepEqual(without(move.slots, now.get(move.from)!), [], "it owns what it gives");
            ok(countSlots(move.slots) > 0 && move.from !== move.to && wanted.includes(move.to));
            now = after(now, [move]);
          }
          equal(
            countSlots(unionSlots(...planned.map(({ slots }) => slots))),
            planned.reduce((sum, { slots }) => sum + countSlots(slots), 0),
          );
        }),
      ));

    it("move in the smallest possible number", () =>
      fc.assert(
        fc.property(cases, ({ owned, wanted }) => {
          const planned = planRebalance(owned, wanted);
          if (planned.length === 0) return;
          const now = after(owned, planned);
          const gained = wanted.reduce(
            (sum, shard) => sum + Math.max(0, countSlots(now.get(shard) ?? []) - countSlots(owned.get(shard) ?? [])),
            0,
          );
          equal(
            planned.reduce((sum, { slots }) => sum + countSlots(slots), 0),
            gained,
          );
          for (const shard of wanted)
            ok(
              !planned.some(({ from }) => from === shard) || !planned.some(({ to }) => to === shard),
              "nobody gives and gets",
            );
        }),
      ));

    it("need no further moves afterwards, and only the remaining moves after an interruption", () =>
      fc.assert(
        fc.property(cases, fc.nat(), fc.nat(), ({ owned, wanted }, at, part) => {
          const planned = planRebalance(owned, wanted);
          deepEqual(planRebalance(after(owned, planned), wanted), []);
          if (planned.length === 0) return;
          const done = planned.slice(0, at % planned.length);
          const cut = planned[done.length]!;
          const [slots] = splitSlots(cut.slots, part % (countSlots(cut.slots) + 1));
          const middle = after(owned, [...done, { ...cut, slots }]);
          const rest = planRebalance(middle, wanted);
          ok(
            rest.reduce((sum, move) => sum + countSlots(move.slots), 0) <=
              planned.reduce((sum, move) => sum + countSlots(move.slots), 0),
          );
          deepEqual(planRebalance(after(middle, rest), wanted), []);
        }),
      ));

    it("do not move if the shards are nearly balanced", () =>
      deepEqual(
        planRebalance(
          new Map([
            ["a", [[0, 5400]]],
            ["b", [[5401, 10922]]],
            ["c", [[10923, 16383]]],
          ] as [string, Slots][]),
          ["a", "b", "c"],
        ),
        [],
      ));

    it("move from every existing shard to an added shard", () =>
      deepEqual(
        planRebalance(new Map(divideSlotsEvenly(3).map((slots, index) => [index + 1, slots])), [1, 2, 3, 4]).map(
          ({ from, to, slots }) => `${countSlots(slots)} from ${from} to ${to}: ${formatSlots(slots)}`,
        ),
        ["1366 from 1 to 4: 0-1365", "1365 from 2 to 4: 5462-6826", "1365 from 3 to 4: 10923-12287"],
      ));
  });
});
