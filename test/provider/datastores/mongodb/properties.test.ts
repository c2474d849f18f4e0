import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { planClusterChanges } from "../../../../provider/datastores/mongodb/plan";
import { memberGroupNameOf, memberHasDataVolume } from "../../../../provider/datastores/mongodb/roles";
import { isServingClients, runningMembers } from "../../../../provider/datastores/mongodb/status";
import { Refused } from "../../../../provider/errors";
import { actionApprovalRules } from "../../../../provider/datastores/mongodb/approval";
import { unapprovedSteps } from "../../../../provider/planning/approval";
import { describeSteps as lines, type Step } from "../../../../provider/planning/step";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { during } from "./interruptions";
import { happened } from "./happened";
import { after, named, running } from "./model";
import { isWell, run } from "./run";
import { blank, type Seen } from "./server";
import { scaled } from "../../../support/depth";

const pick = <Each>(from: Each[], at: number): Each => from[at % from.length]!;
const done = (steps: Step[]): Step[] => steps.filter(({ on }) => on.length > 0);
const endOf = (spec: DesiredClusterState, observed: Seen): Seen =>
  done(run(spec, observed)).reduce((now, step) => after(now, step, spec.members), observed);

/** Returns every state that can be observed if the plan is interrupted in any step. */
function middles(steps: Step[], observed: Seen, members: string[]): Seen[] {
  const all: Seen[] = [observed];
  let now = observed;
  for (const step of done(steps)) {
    all.push(...during(now, step, members));
    now = after(now, step, members);
    all.push(now);
  }
  return all;
}

const sizes = fc.record({ shards: fc.integer({ min: 1, max: 2 }), members: fc.constantFrom(3, 5) });

/** A running cluster and its desired members. */
const clusters = fc.tuple(sizes, sizes).map(([from, to]) => {
  const members = named(to);
  return { members, seen: { ...Object.fromEntries(members.map((name) => [name, blank])), ...running(named(from)) } };
});

/** Returns the voters of each replica set, as its primary reports them. */
const votersIn = (observed: Seen): string[][] =>
  runningMembers(Object.entries(observed)).flatMap(([, { state, voters }]) => (state === "primary" ? [voters] : []));

describe("mongodb plan, at any moment of a change", () => {
  it("gives no vote to a member without data, and takes down at most one member of a set", () =>
    fc.assert(
      fc.property(clusters, fc.nat(), fc.boolean(), ({ members, seen: observed }, who, loses) => {
        const holders = Object.keys(observed).filter(
          (name) => memberHasDataVolume(name) && observed[name]!.is === "up",
        );
        const lost = pick(holders, who);
        const before = loses ? happened(observed, `${lost}=blank`) : observed;
        // A voter that lost its volume keeps its vote until the first step that could start it.
        const isEmpty = (name: string, now: Seen) => {
          const status = now[name];
          return status?.is === "up" && ["new", "syncing"].includes(status.state);
        };
        for (const now of middles(run({ members }, before), before, members))
          for (const voters of votersIn(now)) {
            deepEqual(
              voters.filter((name) => isEmpty(name, now)),
              [],
            );
            const away = voters.filter((name) => !isServingClients(now[name] ?? blank));
            ok(away.length <= (loses ? 2 : 1), `${away.join()} of ${voters.join()} are away`);
          }
      }),
      { numRuns: scaled(150) },
    ));
});

describe("mongodb plan, after a power loss", () => {
  it("starts all members that have data and initiates no set that had data, whichever members lost power in whichever step", () =>
    fc.assert(
      fc.property(clusters, fc.nat(), fc.nat(), ({ members, seen: observed }, at, who) => {
        const cut = pick(middles(run({ members }, observed), observed, members), at);
        const dark = Object.keys(cut)
          .filter((_, index) => (who >> index) % 2 === 0)
          .reduce((now, name) => happened(now, `${name}=down`), cut);
        const begun = run({ members }, dark).filter((step) => ["bootstrap", "initiate"].includes(step.do));
        for (const name of begun.flatMap(({ on }) => on)) {
          const group = Object.entries(dark).filter(([other]) => memberGroupNameOf(other) === memberGroupNameOf(name));
          ok(
            group.every(([, status]) => !("hasHadData" in status) || !status.hasHadData || status.left),
            `${name} is initiated beside data`,
          );
        }
        deepEqual(isWell(members, endOf({ members }, dark)), []);
      }),
      { numRuns: scaled(200) },
    ));
});

describe("mongodb plan, when part of the state can only be observed later", () => {
  it("announces every step that needs approval, whichever members lost power in whichever step", () =>
    fc.assert(
      fc.property(clusters, fc.nat(), fc.nat(), fc.boolean(), ({ members, seen: observed }, at, who, isOld) => {
        const before = isOld ? happened(observed, "db-1=old") : observed;
        const cut = pick(middles(run({ members }, before), before, members), at);
        const dark = Object.keys(cut)
          .filter((_, index) => (who >> index) % 2 === 0)
          .reduce((now, name) => happened(now, `${name}=down`), cut);
        const forecast = planClusterChanges({ members }, dark);
        let now = dark;
        for (
          let steps = planClusterChanges({ members }, now);
          steps.length > 0;
          steps = planClusterChanges({ members }, now)
        ) {
          deepEqual(
            unapprovedSteps(steps, { steps: forecast, resuming: false }, actionApprovalRules),
            [],
            lines(forecast).join("; "),
          );
          now = done(steps).reduce((each, step) => after(each, step, members), now);
        }
      }),
      { numRuns: scaled(200) },
    ));
});

describe("mongodb plan, when the flavor or image changes", () => {
  const given = (names: string[], which: number, what: string) =>
    Object.fromEntries(names.filter((_, index) => (which >> index) % 2 === 1).map((name) => [name, what]));

  it("changes each server once, one per set at a time while the others serve, even if interrupted after any step", () =>
    fc.assert(
      fc.property(fc.nat(1023), fc.nat(1023), fc.nat(), fc.nat(2), (resizes, rebuilds, at, most) => {
        const members = named({ shards: 2, members: 3, config: 3, routers: 1 });
        const pending = { resize: given(members, resizes, "large"), rebuild: given(members, rebuilds, "debian-13") };
        const wanted = structuredClone(pending);
        const all = { resize: [] as string[], rebuild: [] as string[] };
        let now = running(members);
        const go = (steps: Step[]) => {
          for (const step of done(steps)) {
            if (step.do === "resize" || step.do === "rebuild") {
              const { do: act, on } = step;
              deepEqual(new Set(on.map(memberGroupNameOf)).size, on.length);
              on.forEach((name) => delete pending[act][name]);
              all[act].push(...on);
            }
            now = after(now, step, members);
          }
        };
        const spec = () => ({ members, pending, maxUnavailable: most + 1 });
        const first = planClusterChanges(spec(), now);
        go(first.slice(0, at % (first.length + 1)));
        for (let round = 0; round < 3; round++) go(planClusterChanges(spec(), now));
        deepEqual(planClusterChanges(spec(), now), []);
        deepEqual(all.resize.sort(), Object.keys(wanted.resize).sort());
        deepEqual(all.rebuild.sort(), Object.keys(wanted.rebuild).sort());
        deepEqual(isWell(members, now), []);
      }),
      { numRuns: scaled(200) },
    ));
});

describe("mongodb plan, when the cluster is being stopped", () => {
  it("can be resumed or reverted after any interruption, and the cluster starts healthy again", () =>
    fc.assert(
      fc.property(sizes, fc.nat(), (size, at) => {
        const members = named(size);
        const observed = running(members);
        const stop = { members, state: "stopped" as const };
        const cut = pick(middles(run(stop, observed), observed, members), at);
        const held = endOf(stop, cut);
        ok(Object.values(held).every((status) => status.is === "down" && status.held));
        for (const halfway of [cut, held]) deepEqual(isWell(members, endOf({ members }, halfway)), []);
      }),
      { numRuns: scaled(100) },
    ));
});

describe("mongodb plan, after random failures", () => {
  const words = [
    ...["down", "down", "blank", "blank", "emptied", "unreachable", "cut", "silent", "held", "elects"],
    ...["old", "unconfigured", "unsecured", "unmounted", "new", "balancer:paused", "balancer:off"],
  ];
  const happenings = fc.array(fc.tuple(fc.nat(30), fc.constantFrom(...words)), { minLength: 1, maxLength: 4 });

  it("converges in one run, or refuses with a reason", () => {
    let [ended, refused] = [0, 0];
    fc.assert(
      fc.property(clusters, happenings, ({ members, seen: observed }, happening) => {
        const now = happening.reduce((each, [who, word]) => {
          const name = pick(Object.keys(each), who);
          return each[name]!.is === "up" ? happened(each, `${name}=${word}`) : each;
        }, observed);
        try {
          const end = endOf({ members, forget: Object.keys(observed) }, now);
          const isOff = happening.some(([, word]) => word === "balancer:off");
          deepEqual(
            isWell(members, end).filter((line) => !isOff || !line.startsWith("the cluster has")),
            [],
          );
          ended++;
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
          ok(/^refused: .{20,}\. Seen: .+\. Way forward: .{20,}\.$/.test(error.message), error.message);
          refused++;
        }
      }),
      { numRuns: scaled(600) },
    );
    ok(ended > scaled(100) && refused > scaled(100), `${ended} ended, ${refused} were refused`);
  });

  it("refuses to continue if a set has lost its majority, and names the member with the newest data", () =>
    fc.assert(
      fc.property(fc.constantFrom(3, 5, 7), fc.nat(127), (count, which) => {
        const members = named({ shards: 1, members: count });
        const shard = members.filter((name) => memberGroupNameOf(name) === "db-1");
        const lost = shard.filter((_, index) => (which >> index) % 2 === 1);
        const observed = [
          ...shard.map((name, index) => `${name}=at:${index}:1`),
          ...lost.map((name) => `${name}=blank`),
        ];
        const now = observed.reduce(happened, running(members));
        try {
          run({ members }, now);
          ok(lost.length < count / 2, `${lost.length} of ${count} were lost`);
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
          ok(lost.length > count / 2, error.message);
          const best = shard.filter((name) => !lost.includes(name)).at(-1);
          if (best) ok(error.message.includes(`To recover from ${best} instead`), error.message);
        }
      }),
      { numRuns: scaled(200) },
    ));
});
