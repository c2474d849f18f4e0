import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { memberHasDataVolume } from "../../../../provider/datastores/mongodb/roles";
import { proofs } from "../../../support/invariants";
import { during } from "./interruptions";
import { after, named, running, type Size } from "./model";
import { isWell, run } from "./run";
import { blank, fresh, type Seen, type Status } from "./server";

/** Returns the status of a member that left its replica set and kept its volume. */
const returned = (name: string): Status => ({
  is: "down",
  data: true,
  installed: true,
  mounted: true,
  configured: false,
  hasHadData: true,
  left: true,
  was: { ...fresh(name), state: "removed", left: true },
});

const shardedSize = fc.record({
  shards: fc.integer({ min: 1, max: 3 }),
  members: fc.constantFrom(1, 3, 5),
  config: fc.constantFrom(1, 3),
  routers: fc.integer({ min: 1, max: 2 }),
});

const plainSize = fc.record({ shards: fc.constant(0), members: fc.constantFrom(1, 3, 5) });

/**
 * New or running clusters whose size or settings change. A joining member may still have the data from when it left.
 */
const changesOf = (size: fc.Arbitrary<Size>) =>
  fc
    .record({
      from: fc.option(size, { freq: 3, nil: undefined }),
      to: size,
      how: fc.constantFrom({}, { configured: false }, { configured: false, current: false }, { secured: false }),
      returns: fc.boolean(),
    })
    .map(({ from, to, how, returns }) => {
      const there = Object.entries(from ? running(named(from)) : {}).map(([name, status]) => [
        name,
        // A router has no accounts of its own.
        { ...status, ...how, ...(!memberHasDataVolume(name) && { secured: true }) },
      ]);
      const comes = (name: string): Status => (returns && from && memberHasDataVolume(name) ? returned(name) : blank);
      return {
        members: named(to),
        was: from && named(from),
        seen: {
          ...Object.fromEntries(named(to).map((name) => [name, comes(name)])),
          ...Object.fromEntries(there),
        } as Seen,
      };
    });

proofs<Status>("mongodb", {
  // Drops the steps without members, which only announce work for a later plan.
  plan: (spec, observed) => run(spec, observed).filter(({ on }) => on.length > 0),
  changes: fc.oneof({ weight: 3, arbitrary: changesOf(shardedSize) }, { weight: 1, arbitrary: changesOf(plainSize) }),
  after,
  during,
  isWell: (members, observed) => {
    deepEqual(isWell(members, observed), []);
    for (const [name, { is }] of Object.entries(observed)) ok(members.includes(name) || is === "down", `${name} runs`);
  },
  mayServe: (observed) =>
    Object.values(observed).some((status) => "hasHadData" in status && status.hasHadData && !status.left),
  begins: ["bootstrap"],
  alone: ["bootstrap", "remove", "pause", "resume", "commit"],
  isSpare: (status) => status.is === "down" && status.left,
});
