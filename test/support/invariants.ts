import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { Refused } from "../../provider/errors";
import type { MemberStatus } from "../../provider/member/status";
import { describeSteps as lines, type Step } from "../../provider/planning/step";
import type { DesiredClusterState } from "../../provider/planning/spec";
import { scaled } from "./depth";

type Seen<Status> = Record<string, Status>;

/** A change to the desired `members`, either of a new cluster or of a running one with the members `was`. */
export interface Change<Status> {
  members: string[];
  was?: string[] | null;
  seen: Seen<Status>;
}

/** The inputs of the property tests: a datastore's planner, and a model of its guests. */
export interface Model<Status extends MemberStatus> {
  plan(spec: DesiredClusterState, observed: Seen<Status>): Step[];
  /** Random changes. If the datastore has a `clean` step, some must add members that need it. */
  changes: fc.Arbitrary<Change<Status>>;
  /** Returns the state after a step ran on `on`: all of its members, or those reached before an interruption. */
  after(observed: Seen<Status>, step: Step, members: string[], on?: string[]): Seen<Status>;
  /** Returns the intermediate states in which an interruption can leave a step. */
  during(observed: Seen<Status>, step: Step, members: string[]): Seen<Status>[];
  /** Fails unless exactly these members form a healthy cluster. */
  isWell(members: string[], observed: Seen<Status>): void;
  /** Returns the observed state of the same guests after the desired state has changed. */
  asked?(observed: Seen<Status>): Seen<Status>;
  /** Returns whether a member serves clients, or will once it has started. No cluster may be bootstrapped then. */
  mayServe(observed: Seen<Status>): boolean;
  /** The steps that bootstrap a cluster. */
  begins: string[];
  /** The steps that run on one member at a time, because another member may fail. */
  alone: string[];
  /**
   * Returns whether `clean` may move a member's data aside: other members have it, or it belongs to another cluster.
   * Omit it if the datastore has no such step.
   */
  isSpare?(status: Status): boolean;
}

/** Defines the property tests that every planner must pass. */
export function proofs<Status extends MemberStatus>(name: string, model: Model<Status>): Mocha.Suite {
  const { changes, during, after, isWell, asked = (observed) => observed } = model;
  const stepsOf = (members: string[], observed: Seen<Status>) => model.plan({ members }, observed);
  const done = (members: string[], observed: Seen<Status>): Seen<Status> =>
    stepsOf(members, observed)
      .filter(({ on }) => on.length > 0)
      .reduce((now, step) => after(now, step, members), observed);
  /** Returns the state after a plan is interrupted: before a step, between its members, or in the middle of it. */
  const cutAt = ({ members, seen: observed }: Change<Status>, at: number): Seen<Status> => {
    const steps = stepsOf(members, observed).filter(({ on }) => on.length > 0);
    const place = at % (steps.length + 1);
    const before = steps.slice(0, place).reduce((now, step) => after(now, step, members), observed);
    const step = steps[place];
    if (!step) return before;
    const parts = step.on.slice(1).map((_, index) => after(before, step, members, step.on.slice(0, index + 1)));
    const middles = [before, ...parts, ...during(before, step, members)];
    return middles[Math.floor(at / (steps.length + 1)) % middles.length]!;
  };
  const endsWell = (members: string[], observed: Seen<Status>) => {
    const end = done(members, observed);
    isWell(members, end);
    deepEqual(lines(stepsOf(members, end)), []);
  };
  const always = (numRuns: number, holds: (change: Change<Status>, ...at: [number, number]) => void) =>
    fc.assert(fc.property(changes, fc.nat(), fc.nat(), holds), { numRuns: scaled(numRuns) });
  /** Checks every step of every plan against the state before that step. */
  const eachStep = (holds: (step: Step, observed: Seen<Status>) => void) =>
    always(300, ({ members, seen: observed }) => {
      stepsOf(members, observed)
        .filter(({ on }) => on.length > 0)
        .reduce((now, step) => {
          holds(step, now);
          return after(now, step, members);
        }, observed);
    });

  return describe(`${name} planner`, () => {
    it("converges to the desired state, with nothing left to do", () =>
      always(300, ({ members, seen: observed }) => endsWell(members, observed)));

    it("converges after one or two interruptions at any point", () =>
      always(500, (change, first, second) => {
        const observed = cutAt(change, first);
        endsWell(change.members, observed);
        endsWell(change.members, cutAt({ ...change, seen: observed }, second));
      }));

    it("returns to the original state when an interrupted change is reverted", () =>
      always(500, (change, at) => {
        if (change.was) endsWell(change.was, asked(cutAt(change, at)));
      }));

    it("bootstraps at most once, and only if no member can serve clients", () =>
      always(500, (change, at) => {
        const observed = cutAt(change, at);
        const begun = stepsOf(change.members, observed).filter((step) => model.begins.includes(step.do));
        ok(begun.length <= (model.mayServe(observed) ? 0 : 1), lines(begun).join());
      }));

    it("runs risky steps on one member at a time, and finishes all joins before any leave", () => {
      eachStep((step) => ok(step.on.length === 1 || !model.alone.includes(step.do), lines([step]).join()));
      always(300, ({ members, seen: observed }) => {
        const words = stepsOf(members, observed).map((step) => step.do);
        ok(!words.includes("leave") || words.lastIndexOf("join") < words.indexOf("leave"), words.join());
      });
    });

    it("moves aside only data that is not needed", () => {
      let cleaned = 0;
      eachStep((step, observed) => {
        if (step.do !== "clean") return;
        cleaned++;
        for (const member of step.on) ok(model.isSpare?.(observed[member]!), `${member} has data`);
      });
      ok(!model.isSpare || cleaned > scaled(20), `only ${cleaned} were`);
    });

    it("states the rule, the observed state and the way forward in each refusal", () => {
      let refused = 0;
      const hidden = fc.array(fc.constantFrom(undefined, undefined, "unreachable", "foreign"), { minLength: 30 });
      fc.assert(
        fc.property(changes, fc.nat(), hidden, (change, at, kinds) => {
          const observed = Object.entries(cutAt(change, at)).map(([member, status], index) => {
            const kind = kinds[index];
            return [member, kind ? { is: kind, why: "timed out" } : status] as const;
          });
          try {
            stepsOf(change.members, Object.fromEntries(observed) as Seen<Status>);
          } catch (error) {
            if (!(error instanceof Refused)) throw error;
            refused++;
            ok(/^refused: .{20,}\. Seen: .+\. Way forward: .{20,}\.$/.test(error.message), error.message);
          }
        }),
        { numRuns: scaled(500) },
      );
      ok(refused > scaled(100), `only ${refused} were refused`);
    });
  });
}
