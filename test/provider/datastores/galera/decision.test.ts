import { deepEqual, equal, match, ok, throws } from "node:assert/strict";
import fc from "fast-check";
import { hashDataStateOfAllMembers } from "../../../../provider/datastores/galera/recovery/evidence";
import { model as previewModel } from "../../../../provider/datastores/galera/model";
import { plan, type Action } from "../../../../provider/datastores/galera/plan";
import {
  isNonZeroUuid,
  isHostSetupComplete,
  canBootstrapFrom,
  isServing,
} from "../../../../provider/datastores/galera/status";
import { describeSteps as lines, type Step } from "../../../../provider/planning/step";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { cuts } from "./interruptions";
import { after, all, named, sight, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const { toStored: kept, assume: recall } = predictionsOf(previewModel);

const of = (...words: string[]): Seen =>
  Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)]));
const hash = (observed: Seen): string => hashDataStateOfAllMembers(Object.entries(observed));

describe("galera: the evidence hash of a forced recovery", () => {
  it("is the same for any member order, and for the stored status", () => {
    const observed = of("whole@A:95", "torn@B:96", "emptied");
    equal(hash(Object.fromEntries(Object.entries(observed).reverse())), hash(observed));
    equal(hash(recall(named(3), kept(observed))), hash(observed));
    match(hash(observed), /^[0-9a-f]{12}$/);
  });

  it("is not changed by the steps that precede the bootstrap", () => {
    for (const [before, then] of [
      ["whole:95", "whole:95,safe"],
      ["whole:95", "whole:95,left"],
      ["torn:95", "whole:95"],
      ["whole:95,uninstalled,unmounted,unconfigured", "whole:95"],
      ["whole:95,left", "whole:95,over=db-2=A:97"],
    ] as const)
      equal(hash(of(then, "whole@B:9")), hash(of(before, "whole@B:9")), then);
  });

  it("changes with the members, and with the state, UUID and seqno of their data", () => {
    const observed = [
      of("whole@A:95"),
      of("whole@A:96"),
      of("whole@A:-1"),
      of("whole@B:95"),
      of("partial@A:95"),
      of("ready"),
      of("emptied"),
      { "db-2": sight("whole@A:95", 1) },
      of("whole@A:95", "ready"),
    ];
    equal(new Set(observed.map(hash)).size, observed.length);
  });
});

/** Clusters whose members are all down. Any subset is desired, and a member that can bootstrap is chosen. */
const holds = fc
  .tuple(
    fc.constantFrom("whole", "whole", "whole", "torn", "partial", "ready", "blank", "emptied"),
    fc.constantFrom("A", "A", "B", "C"),
    fc.integer({ min: -1, max: 3 }),
    fc.subarray(["new", "safe", "left", "uninstalled", "unconfigured"]),
  )
  .map(([kind, uuid, seqno, more]) =>
    [kind.replace(/^(whole|torn|partial)/, `$1@${uuid}:${seqno}`), ...more].join(","),
  );
const decided: fc.Arbitrary<{ spec: Required<Pick<DesiredClusterState, "members" | "recovery">>; seen: Seen }> = fc
  .array(holds, { minLength: 1, maxLength: 5 })
  .map((words) => of(...words))
  .filter((observed) => candidates(observed).length > 0 && !Object.values(observed).some(waitsToTell))
  .chain((observed) =>
    fc
      .tuple(fc.shuffledSubarray(Object.keys(observed), { minLength: 1 }), fc.constantFrom(...candidates(observed)))
      .map(([members, from]) => ({ spec: { members, recovery: { from, evidence: hash(observed) } }, seen: observed })),
  );
const candidates = (observed: Seen) =>
  Object.keys(observed).filter((name) => {
    const each = observed[name]!;
    return each.is === "down" && canBootstrapFrom(each.data) && isNonZeroUuid(each.data.uuid);
  });
/** Checks whether a member's position can be observed only after it is prepared. */
const waitsToTell = (each: Seen[string]) =>
  each.is === "down" && each.data.is !== "none" && each.data.seqno < 0 && !isHostSetupComplete(each);

const starts = (steps: Step<Action>[]) =>
  steps.filter((step) => ["bootstrap", "recover"].includes(step.do)).flatMap((step) => step.on);

describe("galera plan for a forced recovery", () => {
  const always = (
    numRuns: number,
    holds: (it: { spec: Required<Pick<DesiredClusterState, "members" | "recovery">>; seen: Seen }) => void,
  ) => fc.assert(fc.property(decided, holds), { numRuns });

  it("bootstraps once from the chosen member, and converges with all desired members running", () =>
    always(500, ({ spec, seen: observed }) => {
      const steps = plan(spec, observed);
      deepEqual(starts(steps), [spec.recovery.from]);
      ends(
        spec,
        steps.reduce((now, step) => after(now, step), observed),
        "",
      );
    }));

  it("converges after any interruption, bootstraps at most once, and erases no data that the chosen member lacks", () =>
    always(150, ({ spec, seen: observed }) => {
      for (const [cut, halfway] of cuts(spec, observed)) {
        const steps = plan(spec, halfway);
        ok(starts(steps).length <= 1 && starts(steps).every((name) => name === spec.recovery.from), cut);
        if (Object.values(halfway).some(isServing)) deepEqual(starts(steps), [], cut);
        ends(
          spec,
          steps.reduce((now, step) => {
            if (step.do === "join") erases(step.on[0]!, now, observed, spec.recovery.from, cut);
            return after(now, step);
          }, halfway),
          cut,
        );
      }
    }));

  it("converges after two interruptions", () => {
    const observed = of("whole@A:95", "whole@B:90", "emptied", "whole@C:7");
    const spec = { members: named(3), recovery: { from: "db-2", evidence: hash(observed) } };
    for (const [first, halfway] of cuts(spec, observed))
      for (const [second, later] of cuts(spec, halfway))
        ends(
          spec,
          plan(spec, later).reduce((now, step) => after(now, step), later),
          `${first}; ${second}`,
        );
  });

  it("is refused once a member's data has changed", () =>
    always(500, ({ spec, seen: observed }) => {
      const name = spec.recovery.from;
      const moved = {
        ...observed,
        [name]: {
          ...observed[name]!,
          data: { ...(observed[name] as { data: object }).data, seqno: 99 },
        } as Seen[string],
      };
      throws(() => plan(spec, moved), {
        name: "Refused",
        message: new RegExp(
          `cannot force a recovery, because .recovery.evidence. does not match the current state of the members.*${hash(moved)}`,
        ),
      });
    }));

  it("ignores `recovery` once a cluster is running", () => {
    for (const observed of [
      all(named(3), "synced"),
      of("synced/2", "whole:9", "synced/2"),
      of("synced/3,unconfigured", "synced/3", "synced/3,new"),
    ])
      for (const from of ["db-1", "db-9"])
        deepEqual(
          lines(plan({ members: named(3), recovery: { from, evidence: "000000000000" } }, observed)),
          lines(plan({ members: named(3) }, observed)),
        );
  });

  it("is recorded on the chosen member, and known to a preview", () => {
    const observed = of("whole@A:95", "synced@B/1,over=db-1=A:95");
    const remembered = recall(named(2), kept(observed));
    deepEqual(lines(plan({ members: named(2) }, remembered)), [
      "clean db-1 (moves its abandoned data aside)",
      "join db-1",
      "verify db-1 db-2",
    ]);
    deepEqual(
      after(after(observed, { do: "recover", on: [] }), { do: "verify", on: ["db-2"] })["db-2"],
      sight("synced@B/1", 2),
    );
  });

  const ends = (spec: DesiredClusterState, end: Seen, cut: string) => {
    for (const [name, each] of Object.entries(end)) {
      if (spec.members.includes(name)) ok(isServing(each), `${name} is ${each.is} ${cut}`);
      else ok(each.is === "down" && (each.data.is === "none" || each.left), `${name} is ${each.is} ${cut}`);
    }
    deepEqual(plan(spec, end), [], cut);
  };

  /** Asserts that a join erases no data that the chosen member lacks. */
  const erases = (name: string, now: Seen, observed: Seen, from: string, cut: string) => {
    const [each, before, chosen] = [
      now[name]!,
      observed[name]!,
      observed[from] as { data: { uuid: string; seqno: number } },
    ];
    if (
      each.is !== "down" ||
      each.data.is === "none" ||
      before.is !== "down" ||
      before.data.is === "none" ||
      (before.data.is === "partial" && !isNonZeroUuid(before.data.uuid))
    )
      return;
    // Data left by an interrupted join came from the cluster.
    if (each.data.uuid !== before.data.uuid || each.data.seqno !== before.data.seqno) return;
    ok(
      each.data.uuid === chosen.data.uuid &&
        each.data.seqno >= 0 &&
        each.data.seqno <= chosen.data.seqno &&
        !before.data.safeToBootstrap,
      `${name} loses ${each.data.uuid}:${each.data.seqno} ${cut}`,
    );
  };
});
