import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { cassandra } from "../../../../provider/datastores/cassandra";
import { proofs } from "../../../support/invariants";
import { during } from "./interruptions";
import { after, blank, named, running, upOf, type Down, type Seen, type Status } from "./model";
import { isWell, run } from "./run";

/** Returns the status of a member that was decommissioned and kept its volume. */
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
 * New or running rings of up to six members, whose size or settings change. A joining member may still have the data
 * from when it left.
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
    const there = Object.entries(running(named(from), copies)).map(([name, status]) => [name, { ...status, ...how }]);
    const comes = (name: string): Status => (returns && from > 0 ? returned(name) : blank);
    return {
      members: named(to),
      was: from === 0 ? undefined : named(from),
      seen: {
        ...Object.fromEntries(named(to).map((name) => [name, comes(name)])),
        ...Object.fromEntries(there),
      } as Seen,
    };
  });

proofs<Status>("cassandra", {
  plan: run,
  changes,
  after,
  during,
  isWell: (members, observed) => {
    deepEqual(isWell(members, observed), []);
    for (const [name, { is }] of Object.entries(observed)) ok(members.includes(name) || is === "down", `${name} runs`);
  },
  asked: (observed) =>
    Object.fromEntries(
      Object.entries(observed).map(([name, status]) => [
        name,
        cassandra.options.withPendingChange(status, { members: true }) as Status,
      ]),
    ),
  mayServe: (observed) =>
    Object.values(observed).some(
      (status) =>
        (status.is === "up" && status.state === "normal") ||
        (status.is !== "unreachable" && status.is !== "foreign" && status.hasHadData && !status.left),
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
  isSpare: (status) => status.is === "down" && (status.left || status.was?.state === "gone"),
});
