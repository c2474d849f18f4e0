import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { memberStatusModel as previewModel } from "../../../../provider/datastores/redis/model";
import { planClusterChanges, type Action } from "../../../../provider/datastores/redis/plan";
import { shardOf, type Status } from "../../../../provider/datastores/redis/status";
import { Refused } from "../../../../provider/errors";
import { actionApprovalRules } from "../../../../provider/datastores/redis/approval";
import { unapprovedSteps } from "../../../../provider/planning/approval";
import { describeSteps as lines, type Step } from "../../../../provider/planning/step";
import { under } from "../../../support/cluster";
import { changes, isWell, sizes } from "./changes";
import { after, blank, during, isCovered, named, outage, running, silence, runningMembers, type Seen } from "./model";
import { scaled } from "../../../support/depth";
import { predictionsOf } from "../../../support/predictions";

const { toStored: kept, assume: recall } = predictionsOf(previewModel);

const wanted = (members: string[], observed: Seen) => planClusterChanges({ members }, observed);
const done = (members: string[], observed: Seen): Seen =>
  wanted(members, observed)
    .filter(({ on }) => on.length > 0)
    .reduce((now, step) => after(now, step, members), observed);

/** Returns the plan, or undefined if it is refused. */
function planned(members: string[], observed: Seen) {
  try {
    return wanted(members, observed);
  } catch (error) {
    if (error instanceof Refused) return undefined;
    throw error;
  }
}

describe("redis plan", () => {
  const holds = (check: (members: string[], observed: Seen) => void, numRuns = scaled(300), among = changes) =>
    fc.assert(
      fc.property(among, ({ members, seen: observed }) => check(members, observed)),
      { numRuns },
    );

  for (const shrinks of [false, true])
    it(`converges after an interruption at any point when the cluster ${shrinks ? "shrinks" : "is created, grows or keeps its size"}`, () =>
      holds(
        (members, observed) => {
          let now = observed;
          for (const step of wanted(members, observed)) {
            for (const middle of during(now, step, members)) isWell(members, done(members, middle));
            now = after(now, step, members);
          }
        },
        shrinks ? 75 : 95,
        changes.filter(({ members, was }) => (was ?? []).length > members.length === shrinks),
      ));

  it("converges within a run's limit of plans after any members lose power or are left with an aborted run's CA", () =>
    fc.assert(
      fc.property(
        changes,
        fc.nat(),
        fc.array(fc.boolean(), { minLength: 30, maxLength: 30 }),
        fc.boolean(),
        ({ members, seen: observed }, at, hit, estranged) => {
          const steps = wanted(members, observed);
          fc.pre(steps.length > 0);
          const before = steps.slice(0, at % steps.length).reduce((now, step) => after(now, step, members), observed);
          const names = Object.keys(before).filter(
            (name, index) => hit[index] && (!estranged || !(before[name] as { hasHadData: boolean }).hasHadData),
          );
          let now = outage(before, names, estranged);
          for (let round = 0; round < 3; round++) now = done(members, now);
          isWell(members, now);
          deepEqual(lines(wanted(members, now)), []);
        },
      ),
      { numRuns: scaled(500) },
    ));

  it("reverts settings that made members unresponsive within a run's limit of plans, wherever it is interrupted", () =>
    fc.assert(
      fc.property(
        fc.record({ shards: fc.integer({ min: 3, max: 5 }), replicas: fc.integer({ min: 0, max: 2 }) }),
        fc.nat(),
        fc.nat(20),
        fc.nat(1),
        ({ shards, replicas }, mute, at, which) => {
          const members = named(shards, replicas);
          const observed = silence(
            running(shards, replicas),
            members.filter((_, index) => mute & (1 << index)),
          );
          const steps = wanted(members, observed).filter(({ on }) => on.length > 0);
          const cut = steps
            .slice(0, at % (steps.length + 1))
            .reduce((now, step) => after(now, step, members), observed);
          const next = steps[at % (steps.length + 1)];
          const inside =
            next && which === 1 && next.on.length > 1 ? after(cut, next, members, next.on.slice(0, 1)) : cut;
          let now = inside;
          for (let round = 1; round <= 3; round++) now = done(members, now);
          isWell(members, now);
          deepEqual(lines(wanted(members, now)), []);
          for (const [, view] of runningMembers(now)) ok(view.configured);
        },
      ),
      { numRuns: scaled(500) },
    ));

  it("resizes or rebuilds each server once, running members one at a time, and never a primary that has replicas", () =>
    fc.assert(
      fc.property(changes, fc.nat(), fc.nat(), fc.nat(), ({ members, seen: observed }, resize, rebuild, at) => {
        const given = (which: number, what: string) =>
          Object.fromEntries(members.filter((_, index) => which & (1 << (index % 30))).map((name) => [name, what]));
        const pending = { resize: given(resize, "large"), rebuild: given(rebuild, "debian-13") };
        const left = structuredClone(pending);
        const done = { resize: [] as string[], rebuild: [] as string[] };
        let now = observed;
        const go = (steps: Step<Action>[]) =>
          steps
            .filter(({ on }) => on.length > 0)
            .forEach((step) => {
              if (step.do === "resize" || step.do === "rebuild") {
                const runs = step.on.filter((name) => now[name]!.is === "up");
                ok(step.argument === "idle" ? runs.length === 0 : step.on.length === 1);
                for (const name of runs)
                  ok(
                    runningMembers(now).every(
                      ([other, view]) => other === name || view.of !== (now[name] as { id: string }).id,
                    ),
                    `${name} has replicas`,
                  );
                for (const name of step.on) delete left[step.do][name];
                done[step.do].push(...step.on);
              }
              now = after(now, step, members);
            });
        const first = planClusterChanges({ members, pending: left }, now);
        go(first.slice(0, at % (first.length + 1)));
        for (let round = 0; round < 2; round++) go(planClusterChanges({ members, pending: left }, now));
        isWell(members, now);
        deepEqual(
          [left, done.resize.sort(), done.rebuild.sort(), lines(planClusterChanges({ members, pending: left }, now))],
          [{ resize: {}, rebuild: {} }, Object.keys(pending.resize).sort(), Object.keys(pending.rebuild).sort(), []],
        );
      }),
      { numRuns: scaled(300) },
    ));

  it("finishes an upgrade after any interruption or other change, and never moves slots to an older version", () =>
    fc.assert(
      fc.property(
        changes,
        sizes,
        fc.nat(),
        fc.nat(),
        fc.nat(255),
        ({ was, members, seen: observed }, { shards, replicas }, first, second, newer) => {
          const there = was ?? named(shards, replicas);
          let now: Seen = Object.fromEntries(
            runningMembers(structuredClone(was ? observed : running(shards, replicas))),
          );
          for (const [name, view] of runningMembers(now)) {
            const version = newer & (1 << shardOf(name)) ? "8.0" : "7.0";
            Object.assign(view, { version, writtenBy: version, current: true });
          }
          const upgraded = (to: string[], most: number) => {
            const all = { ...Object.fromEntries(to.map((name) => [name, structuredClone(blank)])), ...now };
            const rebuild = Object.fromEntries(
              to
                .filter((name) => (all[name] as { version?: string }).version === "7.0")
                .map((name) => [name, "debian-13"]),
            );
            now = all;
            const steps = planClusterChanges(
              { members: to, pending: { resize: {}, rebuild }, version: "8.0" },
              under("8.0", all),
            ).filter(({ on }) => on.length > 0);
            for (const step of steps.slice(0, most)) {
              now = after(now, step, to);
              // A new member gets the desired version.
              for (const [, view] of runningMembers(now)) Object.assign(view, { version: view.version ?? "8.0" });
            }
            return steps.length;
          };
          const steps = upgraded(there, 0);
          upgraded(there, first % (steps + 1));
          upgraded(members, second % 40);
          for (let round = 0; round < 4; round++) upgraded(members, Infinity);
          isWell(
            members,
            Object.fromEntries(
              Object.entries(now).filter(([name, status]) => members.includes(name) || status.is === "up"),
            ),
          );
          for (const [name, view] of runningMembers(now)) deepEqual([name, view.version], [name, "8.0"]);
        },
      ),
      { numRuns: scaled(200) },
    ));

  it("needs no unapproved step after a power loss that the preview could not see", () => {
    let compared = 0;
    const numRuns = scaled(500);
    fc.assert(
      fc.property(
        changes,
        fc.nat(),
        fc.array(fc.boolean(), { minLength: 30, maxLength: 30 }),
        ({ members, seen: observed }, at, hit) => {
          const steps = wanted(members, observed);
          fc.pre(steps.length > 0);
          const before = steps.slice(0, at % steps.length).reduce((now, step) => after(now, step, members), observed);
          const names = Object.keys(before);
          const away = names.filter((_, index) => hit[index]);
          // An unreachable member keeps its last observed status, if it has one.
          const last = (name: string): Status =>
            before[name]!.is === "up" && observed[name]!.is === "up"
              ? observed[name]!
              : { is: "unreachable", why: "timed out" };
          const remembered = recall(
            names,
            kept({ ...before, ...Object.fromEntries(away.map((name) => [name, last(name)])) }),
          );
          const forecast = planned(members, remembered);
          const now = planned(members, outage(before, away));
          if (!forecast || !now) return;
          compared++;
          deepEqual(
            unapprovedSteps(now, { steps: forecast, resuming: false }, actionApprovalRules),
            [],
            `${lines(forecast).join("; ")} | ${lines(now).join("; ")}`,
          );
        },
      ),
      { numRuns },
    );
    ok(compared > numRuns * 0.6, `of ${numRuns} cases only ${compared} were planned`);
  });

  it("needs no unapproved step when members that the preview assumed down are back or loading their data", () => {
    let compared = 0;
    const numRuns = scaled(500);
    fc.assert(
      fc.property(
        changes,
        fc.nat(),
        fc.array(fc.integer({ min: 0, max: 3 }), { minLength: 37, maxLength: 37 }),
        ({ members, seen: observed }, at, hit) => {
          const steps = wanted(members, observed);
          fc.pre(steps.length > 0);
          const before = steps.slice(0, at % steps.length).reduce((now, step) => after(now, step, members), observed);
          const names = Object.keys(before);
          const down = (least: number) =>
            outage(
              before,
              names.filter((_, index) => hit[index]! >= least),
            );
          const forecast = planned(members, recall(names, kept(down(2))));
          // A member that is back has started with its current configuration file.
          const there = down(3);
          for (const [name, view] of runningMembers(there)) view.current ||= hit[names.indexOf(name)] === 2;
          names.forEach((name, index) => {
            const status = there[name]!;
            if (status.is === "down" && status.data && hit[index + 1] === 0)
              there[name] = { ...(status as object), is: "starting" } as Status;
          });
          const now = planned(members, there);
          if (!forecast || !now) return;
          compared++;
          deepEqual(
            unapprovedSteps(now, { steps: forecast, resuming: false }, actionApprovalRules),
            [],
            `${lines(forecast).join("; ")} | ${lines(now).join("; ")}`,
          );
        },
      ),
      { numRuns },
    );
    ok(compared > numRuns * 0.6, `of ${numRuns} cases only ${compared} were planned`);
  });

  it("never leaves a slot without an owner, and never has fewer than three owners", () =>
    holds((members, observed) => {
      let now = observed;
      for (const step of wanted(members, observed)) {
        const before = isCovered(now);
        now = after(now, step, members);
        if (before) ok(isCovered(now), `${lines([step])[0]}`);
        if (before) ok(runningMembers(now).filter(([, { slots }]) => slots !== "").length >= 3);
      }
    }));

  it("never removes a member that owns slots or has a replica that stays", () =>
    holds((members, observed) => {
      let now = observed;
      for (const step of wanted(members, observed)) {
        if (step.do === "leave")
          for (const name of step.on) {
            const self = runningMembers(now).find(([each]) => each === name)![1];
            deepEqual(self.slots, "", name);
            ok(
              !runningMembers(now).some(([other, view]) => members.includes(other) && view.of === self.id),
              `${name} is followed`,
            );
          }
        now = after(now, step, members);
      }
    }));

  it("acts on one member at a time when a second failure would lose a shard", () =>
    holds((members, observed) => {
      const alone: Action[] = ["promote", "move", "leave", "restart"];
      for (const step of wanted(members, observed)) {
        if (alone.includes(step.do)) deepEqual(step.on.length, 1, lines([step])[0]);
        if (step.do === "join") deepEqual(new Set(step.on.map(shardOf)).size, step.on.length, "two of a shard");
      }
    }));

  it("restarts a primary only after a replica has taken over, and only members that need a restart", () =>
    holds((members, observed) => {
      let now = observed;
      for (const step of wanted(members, observed)) {
        if (step.do === "restart")
          for (const name of step.on) {
            const self = runningMembers(now).find(([each]) => each === name)![1];
            ok(!self.current);
            const shard = runningMembers(now).filter(([other]) => shardOf(other) === shardOf(name));
            ok(self.slots === "" || shard.length === 1, `${name} is primary`);
          }
        now = after(now, step, members);
      }
    }));
});

describe("redis plan for stopping a cluster", () => {
  const stop = (members: string[], observed: Seen) => planClusterChanges({ members, state: "stopped" }, observed);
  const isHeld = (each: Status) => each.is === "down" && each.held !== undefined;
  const whole = fc
    .record({
      shards: fc.integer({ min: 3, max: 6 }),
      replicas: fc.integer({ min: 0, max: 2 }),
      dealt: fc.array(fc.nat(5), { minLength: 8, maxLength: 8 }),
    })
    .map(({ shards, replicas, dealt }) => ({
      members: named(shards, replicas),
      seen: running(shards, replicas, (shard) => dealt[shard]!),
    }));
  const middles = (steps: Step<Action>[], members: string[], observed: Seen): Seen[] =>
    steps.flatMap((step, index) => {
      const before = steps.slice(0, index).reduce((now, each) => after(now, each, members), observed);
      return [before, ...during(before, step, members), after(before, step, members)];
    });
  const all = (steps: Step<Action>[], members: string[], observed: Seen) =>
    steps.filter(({ on }) => on.length > 0).reduce((now, step) => after(now, step, members), observed);
  const pick = (from: Seen[], at: number, otherwise: Seen) => from[at % Math.max(1, from.length)] ?? otherwise;

  it("stops no primary with a running replica, starts replicas after all primaries, and restores the original state", () =>
    fc.assert(
      fc.property(whole, ({ members, seen: observed }) => {
        let now = observed;
        for (const step of stop(members, observed)) {
          for (const name of step.on)
            ok(
              !runningMembers(now).some(([, { of }]) => of === (now[name] as { id: string }).id),
              `${name} is followed`,
            );
          now = after(now, step, members);
        }
        ok(members.every((name) => isHeld(now[name]!)));
        deepEqual(stop(members, now), []);
        for (const step of wanted(members, now)) {
          if (step.do === "start" && step.on.some((name) => (now[name] as { held?: string }).held === "replica"))
            ok(isCovered(now));
          now = after(now, step, members);
        }
        deepEqual(now, observed);
      }),
      { numRuns: 70 },
    ));

  it("can resume or revert a stop after repeated interruptions, and likewise the start after it", () =>
    fc.assert(
      fc.property(whole, fc.nat(), fc.nat(), ({ members, seen: observed }, first, second) => {
        const cut = pick(middles(stop(members, observed), members, observed), first, observed);
        const again = pick(middles(stop(members, cut), members, cut), second, cut);
        for (const halfway of [cut, again]) isWell(members, done(members, done(members, halfway)));
        const stopped = all(stop(members, again), members, again);
        ok(members.every((name) => isHeld(stopped[name]!)));
        const started = pick(middles(wanted(members, stopped), members, stopped), second, stopped);
        const end = done(members, done(members, started));
        isWell(members, end);
        deepEqual(lines(wanted(members, end)), []);
        ok(members.every((name) => !("held" in end[name]!)));
        const back = all(stop(members, started), members, started);
        ok(members.every((name) => isHeld(back[name]!)));
      }),
      { numRuns: 70 },
    ));
});

describe("redis plan for a major upgrade", () => {
  const [was, wanted] = ["7.0", "8.0"];
  const cases = fc
    .record({
      shards: fc.constant(3),
      replicas: fc.integer({ min: 0, max: 2 }),
      heads: fc.array(fc.nat(2), { minLength: 4, maxLength: 4 }),
      done: fc.nat(),
      away: fc.nat(),
    })
    .map(({ shards, replicas, heads, done, away }) => {
      const members = named(shards, replicas);
      let observed = running(shards, replicas, (shard) => heads[shard]!);
      const has = (which: number, index: number) => (which & (1 << index)) !== 0;
      for (const [name, view] of runningMembers(observed))
        Object.assign(
          view,
          has(done, members.indexOf(name)) ? { version: wanted, writtenBy: wanted } : { version: was, writtenBy: was },
        );
      // These members are rebuilt, but have no packages yet.
      const rebuilt = members.filter(
        (name, index) =>
          has(away, index) && !has(done, index) && (observed[name] as { role: string }).role === "replica",
      );
      observed = outage(observed, rebuilt);
      for (const name of rebuilt)
        Object.assign(observed[name]!, { version: undefined, installed: false, mounted: false, configured: false });
      return {
        members,
        seen: observed,
        rebuild: Object.fromEntries(
          members
            .filter((name, index) => !has(done, index) && !rebuilt.includes(name))
            .map((name) => [name, "debian-13"]),
        ),
      };
    });
  /** Returns the replicas whose primary has a newer version. */
  const fed = (observed: Seen): string[] =>
    runningMembers(observed)
      .filter(([, self]) =>
        runningMembers(observed).some(
          ([, other]) => other.id === self.of && other.version === wanted && self.version === was,
        ),
      )
      .map(([name]) => name);

  it("upgrades each member once despite interruptions, and lets a replica have a newer primary only just before its rebuild", () =>
    fc.assert(
      fc.property(cases, fc.nat(), fc.nat(), ({ members, seen: observed, rebuild }, ...cuts) => {
        const left = { ...rebuild };
        let now = observed;
        const plans = () =>
          planClusterChanges({ members, pending: { resize: {}, rebuild: left }, version: wanted }, under(wanted, now));
        const go = (all: Step<Action>[], until = all.length) =>
          all.slice(0, until).forEach((step, index) => {
            if (step.on.length === 0) return;
            const before = fed(now);
            if (step.do === "install")
              for (const name of step.on)
                ok(
                  [undefined, wanted].includes((now[name] as { version?: string }).version),
                  `${name} has ${was} on its disk`,
                );
            if (step.do === "rebuild") {
              if (step.argument !== "idle") {
                const [name = ""] = step.on;
                ok(
                  step.on.length === 1 &&
                    runningMembers(now).every(
                      ([other, view]) => other === name || view.of !== (now[name] as { id: string }).id,
                    ),
                  `${name} has replicas`,
                );
              }
              for (const name of step.on) {
                ok(name in left, `${name} is rebuilt again`);
                delete left[name];
              }
            }
            now = after(now, step, members);
            for (const name of fed(now).filter((each) => !before.includes(each))) {
              deepEqual(
                [step.do, all[index + 1]?.do, all[index + 1]?.on],
                ["promote", "rebuild", [name]],
                `${name} follows a later version`,
              );
            }
            for (const name of step.on)
              if (step.do === "promote")
                ok((now[name] as { version?: string }).version === wanted, `${name} takes over, and is of ${was}`);
          });
        for (const cut of cuts) {
          const steps = plans();
          go(steps, cut % (steps.length + 1));
        }
        for (let round = 0; round < 3; round++) go(plans());
        isWell(members, now);
        deepEqual([left, lines(plans())], [{}, []]);
        for (const [name, view] of runningMembers(now))
          deepEqual([view.version, view.writtenBy], [wanted, wanted], name);
      }),
      { numRuns: scaled(150) },
    ));
});
