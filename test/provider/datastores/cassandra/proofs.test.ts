import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { cassandra } from "../../../../provider/datastores/cassandra";
import { proofs } from "../../../support/proofs";
import { during } from "./cuts";
import { after, blank, named, running, upOf, type Down, type Seen, type Sight } from "./model";
import { isWell, run } from "./run";

/** One that was in a ring, handed over its rows, and kept its volume. */
const returned = (name: string): Down => {
  const was = { ...upOf(name), state: "gone" as const, left: true };
  return {
    is: "down",
    data: true,
    installed: true,
    mounted: true,
    configured: false,
    hasHadData: true,
    left: true,
    was,
  };
};

/**
 * Rings of up to six that are to be made, or that run, and whose size or settings are to be others. Who comes may bring
 * what it took along when it left.
 */
const changes = fc
  .record({
    from: fc.integer({ min: 0, max: 6 }),
    to: fc.integer({ min: 1, max: 6 }),
    how: fc.constantFrom({}, { configured: false }, { configured: false, current: false }, { secured: false }),
    most: fc.constantFrom(undefined, 1, 2, 3),
    returns: fc.boolean(),
  })
  .map(({ from, to, how, most, returns }) => {
    const copies = most === undefined ? undefined : Math.max(1, Math.min(most, from, to));
    const there = Object.entries(running(named(from), copies)).map(([name, sight]) => [name, { ...sight, ...how }]);
    const comes = (name: string): Sight => (returns && from > 0 ? returned(name) : blank);
    return {
      members: named(to),
      was: from === 0 ? undefined : named(from),
      seen: {
        ...Object.fromEntries(named(to).map((name) => [name, comes(name)])),
        ...Object.fromEntries(there),
      } as Seen,
    };
  });

proofs<Sight>("cassandra", {
  plan: run,
  changes,
  after,
  during,
  isWell: (members, seen) => {
    deepEqual(isWell(members, seen), []);
    for (const [name, { is }] of Object.entries(seen)) ok(members.includes(name) || is === "down", `${name} runs`);
  },
  asked: (seen) =>
    Object.fromEntries(
      Object.entries(seen).map(([name, sight]) => [
        name,
        cassandra.options.withPendingChange(sight, { members: true }) as Sight,
      ]),
    ),
  mayServe: (seen) =>
    Object.values(seen).some(
      (sight) =>
        (sight.is === "up" && sight.state === "normal") ||
        (sight.is !== "unreachable" && sight.is !== "foreign" && sight.hasHadData && !sight.left),
    ),
  begins: ["bootstrap"],
  alone: [
    "bootstrap",
    "secure",
    "repair",
    "join",
    "remove",
    "tidy",
    "restart",
    "resize",
    "rebuild",
    "leave",
    "upgrade",
  ],
  isSpare: (sight) => sight.is === "down" && (sight.left || sight.was?.state === "gone"),
});
