import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { Refused } from "../../provider/errors";
import type { MemberSight } from "../../provider/member/sight";
import { describe as lines, type Step } from "../../provider/planning/step";
import type { Wanted } from "../../provider/planning/topology";
import { scaled } from "./depth";

type Seen<Sight> = Record<string, Sight>;

/** A cluster that is to be made, or one of the members `was` that runs, and the members that it is to have. */
export interface Change<Sight> {
  members: string[];
  was?: string[] | null;
  seen: Seen<Sight>;
}

/** What the proofs ask of a datastore: its planner, and a model of what its guests show. */
export interface Model<Sight extends MemberSight> {
  plan(want: Wanted, seen: Seen<Sight>): Step[];
  /** In some of them members come that a plan has to `clean`, where the datastore has that step. */
  changes: fc.Arbitrary<Change<Sight>>;
  /** What the guests show once a step is done on `on`: on all of its members, or those that it reached before a cut. */
  after(seen: Seen<Sight>, step: Step, members: string[], on?: string[]): Seen<Sight>;
  /** What they may show when it is cut in the middle, beside doing nothing and being done. */
  during(seen: Seen<Sight>, step: Step, members: string[]): Seen<Sight>[];
  /** Fails unless these are a cluster that lacks nothing, and nobody else is in it. */
  isWell(members: string[], seen: Seen<Sight>): void;
  /** What is seen of the same guests once something else is wanted of them. */
  asked?(seen: Seen<Sight>): Seen<Sight>;
  /** Whether clients may be served by what is seen, or would be once it has started: no other cluster is begun then. */
  mayServe(seen: Seen<Sight>): boolean;
  /** The steps that begin a cluster. */
  begins: string[];
  /** The steps that are done on one member at a time, for one more may fail. */
  alone: string[];
  /**
   * Whether what a member holds may be set aside by a `clean`: others have it, or it is none of this cluster's. Left out
   * where the datastore has no such step.
   */
  isSpare?(sight: Sight): boolean;
}

/** The proofs that every planner gives, whatever its database. */
export function proofs<Sight extends MemberSight>(name: string, model: Model<Sight>): Mocha.Suite {
  const { changes, during, after, isWell, asked = (seen) => seen } = model;
  const stepsOf = (members: string[], seen: Seen<Sight>) => model.plan({ members }, seen);
  const done = (members: string[], seen: Seen<Sight>): Seen<Sight> =>
    stepsOf(members, seen)
      .filter(({ on }) => on.length > 0)
      .reduce((now, step) => after(now, step, members), seen);
  /** What the guests show where a plan is cut: before a step, with a part of its members done, or inside it. */
  const cutAt = ({ members, seen }: Change<Sight>, at: number): Seen<Sight> => {
    const steps = stepsOf(members, seen).filter(({ on }) => on.length > 0);
    const place = at % (steps.length + 1);
    const before = steps.slice(0, place).reduce((now, step) => after(now, step, members), seen);
    const step = steps[place];
    if (!step) return before;
    const parts = step.on.slice(1).map((_, index) => after(before, step, members, step.on.slice(0, index + 1)));
    const middles = [before, ...parts, ...during(before, step, members)];
    return middles[Math.floor(at / (steps.length + 1)) % middles.length]!;
  };
  const endsWell = (members: string[], seen: Seen<Sight>) => {
    const end = done(members, seen);
    isWell(members, end);
    deepEqual(lines(stepsOf(members, end)), []);
  };
  const always = (numRuns: number, holds: (change: Change<Sight>, ...at: [number, number]) => void) =>
    fc.assert(fc.property(changes, fc.nat(), fc.nat(), holds), { numRuns: scaled(numRuns) });
  /** Every step of every plan, with what is seen before it. */
  const eachStep = (holds: (step: Step, seen: Seen<Sight>) => void) =>
    always(300, ({ members, seen }) => {
      stepsOf(members, seen)
        .filter(({ on }) => on.length > 0)
        .reduce((now, step) => {
          holds(step, now);
          return after(now, step, members);
        }, seen);
    });

  return describe(`${name} planner`, () => {
    it("ends: once its steps are done the cluster is as wanted, and there is nothing to do", () =>
      always(300, ({ members, seen }) => endsWell(members, seen)));

    it("reaches the same end from wherever it is cut, and cut again", () =>
      always(500, (change, first, second) => {
        const seen = cutAt(change, first);
        endsWell(change.members, seen);
        endsWell(change.members, cutAt({ ...change, seen }, second));
      }));

    it("ends as it was when a change is cut and taken back", () =>
      always(500, (change, at) => {
        if (change.was) endsWell(change.was, asked(cutAt(change, at)));
      }));

    it("begins a cluster once at most, and only where no member may serve clients", () =>
      always(500, (change, at) => {
        const seen = cutAt(change, at);
        const begun = stepsOf(change.members, seen).filter((step) => model.begins.includes(step.do));
        ok(begun.length <= (model.mayServe(seen) ? 0 : 1), lines(begun).join());
      }));

    it("does one at a time what one more failure would make a loss, and takes nobody away before all have come", () => {
      eachStep((step) => ok(step.on.length === 1 || !model.alone.includes(step.do), lines([step]).join()));
      always(300, ({ members, seen }) => {
        const words = stepsOf(members, seen).map((step) => step.do);
        ok(!words.includes("leave") || words.lastIndexOf("join") < words.indexOf("leave"), words.join());
      });
    });

    it("sets aside only what others have", () => {
      let cleaned = 0;
      eachStep((step, seen) => {
        if (step.do !== "clean") return;
        cleaned++;
        for (const member of step.on) ok(model.isSpare?.(seen[member]!), `${member} has data`);
      });
      ok(!model.isSpare || cleaned > scaled(20), `only ${cleaned} were`);
    });

    it("names in each refusal its rule, what was seen, and the way forward", () => {
      let refused = 0;
      const hidden = fc.array(fc.constantFrom(undefined, undefined, "unreachable", "foreign"), { minLength: 30 });
      fc.assert(
        fc.property(changes, fc.nat(), hidden, (change, at, kinds) => {
          const seen = Object.entries(cutAt(change, at)).map(([member, sight], index) => {
            const kind = kinds[index];
            return [member, kind ? { is: kind, why: "timed out" } : sight] as const;
          });
          try {
            stepsOf(change.members, Object.fromEntries(seen) as Seen<Sight>);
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
