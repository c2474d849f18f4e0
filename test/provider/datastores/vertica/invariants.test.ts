import { ok } from "node:assert/strict";
import fc from "fast-check";
import { isDatabaseCreated } from "../../../../provider/datastores/vertica/status";
import { Refused } from "../../../../provider/errors";
import { describeSteps as lines } from "../../../../provider/planning/step";
import { proofs } from "../../../support/invariants";
import { asking, happened } from "./happened";
import { after, blank, during, named, running, safetyOf, type Seen } from "./model";
import { isWell, run } from "./run";

const someOf = fc.subarray(named(6), { minLength: 1 });

/** New clusters, or running clusters whose members change. A joining member may have been a member before. */
const changes = fc
  .record({
    was: fc.option(someOf, { freq: 4, nil: undefined }),
    members: someOf,
    how: fc.constantFrom([], ["all=old"], ["all=unsecured"]),
    returns: fc.boolean(),
  })
  .map(({ was, members, how, returns }) => {
    const coming = members.filter((name) => !was?.includes(name));
    const there = { ...Object.fromEntries(coming.map((name) => [name, { ...blank }])), ...(was && running(was)) };
    const events = [...how, ...coming.filter(() => returns && was).map((name) => `${name}=returned`)];
    return { members, was, seen: events.reduce(happened, there) };
  });

/** Sets the desired K-safety from the number of members. */
const askedOf = (members: string[], observed: Seen) => asking(observed, safetyOf(members.length));

proofs<Seen[string]>("vertica", {
  plan: (spec, observed) => run(spec, askedOf(spec.members, observed)),
  changes,
  after: (observed, step, members, on) => after(askedOf(members, observed), step, members, on),
  during: (observed, step, members) => during(askedOf(members, observed), step, members),
  isWell,
  mayServe: (observed) => isDatabaseCreated(Object.entries(observed)),
  begins: ["bootstrap"],
  alone: ["join", "restart", "leave"],
  isSpare: ({ is }) => is === "down",
});

describe("vertica planner, after random member failures", () => {
  const events = ["down", "lost", "new-server", "emptied", "unreachable", "foreign", "old", "release:24.4.0-0"];
  const accidents = fc.array(fc.tuple(fc.constantFrom(...named(5)), fc.constantFrom(...events)), { maxLength: 6 });

  it("never creates a second database, discards commits without a decision, or moves a node's data aside", () => {
    let planned = 0;
    const holds = (list: [string, string][]) => {
      const observed = list.map((each) => each.join("=")).reduce(happened, running(named(5)));
      fc.pre(isDatabaseCreated(Object.entries(observed)));
      try {
        const steps = run({ members: named(5) }, observed);
        planned++;
        ok(!steps.some((step) => ["bootstrap", "recover", "clean"].includes(step.do)), lines(steps).join("; "));
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
      }
    };
    fc.assert(fc.property(accidents, holds), { numRuns: 500 });
    ok(planned > 50, `only ${planned} were planned`);
  });
});
