import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { Refused } from "../../provider/errors";
import type { MemberStatus } from "../../provider/member/status";
import { describeSteps as lines, type Step } from "../../provider/planning/step";
import type { Desired } from "../../provider/planning/spec";
import { scaled } from "./depth";

type Seen<Status> = Record<string, Status>;

/** A cluster that is to be made, or one of the members `was` that runs, and the members that it is to have. */
export interface Change<Status> {
  members: string[];
  was?: string[] | null;
  seen: Seen<Status>;
}

/** What the proofs ask of a datastore: its planner, and a model of what its guests show. */
export interface Model<Status extends MemberStatus> {
  plan(spec: Desired, observed: Seen<Status>): Step[];
  /** In some of them members come that a plan has to `clean`, where the datastore has that step. */
  changes: fc.Arbitrary<Change<Status>>;
  /** What the guests show once a step is done on `on`: on all of its members, or those that it reached before a cut. */
  after(observed: Seen<Status>, step: Step, members: string[], on?: string[]): Seen<Status>;
  /** What they may show when it is cut in the middle, beside doing nothing and being done. */
  during(observed: Seen<Status>, step: Step, members: string[]): Seen<Status>[];
  /** Fails unless these are a cluster that lacks nothing, and nobody else is in it. */
  isWell(members: string[], observed: Seen<Status>): void;
  /** What is seen of the same guests once something else is wanted of them. */
  asked?(observed: Seen<Status>): Seen<Status>;
  /** Whether clients may be served by what is seen, or would be once it has started: no other cluster is begun then. */
  mayServe(observed: Seen<Status>): boolean;
  /** The steps that begin a cluster. */
  begins: string[];
  /** The steps that are done on one member at a time, for one more may fail. */
  alone: string[];
  /**
   * Whether what a member holds may be set aside by a `clean`: others have it, or it is none of this cluster's. Left out
   * where the datastore has no such step.
   */
  isSpare?(status: Status): boolean;
}

/** The proofs that every planner gives, whatever its database. */
export function proofs<Status extends MemberStatus>(name: string, model: Model<Status>): Mocha.Suite {
  const { changes, during, after, isWell, asked = (observed) => observed } = model;
  const stepsOf = (members: string[], observed: Seen<Status>) => model.plan({ members }, observed);
  const done = (members: string[], observed: Seen<Status>): Seen<Status> =>
    stepsOf(members, observed)
      .filter(({ on }) => on.length > 0)
      .reduce((now, step) => after(now, step, members), observed);
  /** What the guests show where a plan is cut: before a step, with a part of its members done, or inside it. */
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
  /** Every step of every plan, with what is seen before it. */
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
    it("ends: once its steps are done the cluster is as wanted, and there is nothing to do", () =>
      always(300, ({ members, seen: observed }) => endsWell(members, observed)));

    it("reaches the same end from wherever it is cut, and cut again", () =>
      always(500, (change, first, second) => {
        const observed = cutAt(change, first);
        endsWell(change.members, observed);
        endsWell(change.members, cutAt({ ...change, seen: observed }, second));
      }));

    it("ends as it was when a change is cut and taken back", () =>
      always(500, (change, at) => {
        if (change.was) endsWell(change.was, asked(cutAt(change, at)));
      }));

    it("begins a cluster once at most, and only where no member may serve clients", () =>
      always(500, (change, at) => {
        const observed = cutAt(change, at);
        const begun = stepsOf(change.members, observed).filter((step) => model.begins.includes(step.do));
        ok(begun.length <= (model.mayServe(observed) ? 0 : 1), lines(begun).join());
      }));

    it("does one at a time what one more failure would make a loss, and takes nobody away before all have come", () => {
      eachStep((step) => ok(step.on.length === 1 || !model.alone.includes(step.do), lines([step]).join()));
      always(300, ({ members, seen: observed }) => {
        const words = stepsOf(members, observed).map((step) => step.do);
        ok(!words.includes("leave") || words.lastIndexOf("join") < words.indexOf("leave"), words.join());
      });
    });

    it("sets aside only what others have", () => {
      let cleaned = 0;
      eachStep((step, observed) => {
        if (step.do !== "clean") return;
        cleaned++;
        for (const member of step.on) ok(model.isSpare?.(observed[member]!), `${member} has data`);
      });
      ok(!model.isSpare || cleaned > scaled(20), `only ${cleaned} were`);
    });

    it("names in each refusal its rule, what was seen, and the way forward", () => {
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
