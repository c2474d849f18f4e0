import { deepEqual, equal, ok } from "node:assert/strict";
import fc from "fast-check";
import { plan, type Action } from "../../../../provider/datastores/galera/plan";
import { isNonZeroUuid, hasRecoverableSeqno } from "../../../../provider/datastores/galera/status";
import { Refused } from "../../../../provider/errors";
import { describeSteps as lines, type Step } from "../../../../provider/planning/step";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { under } from "../../../support/cluster";
import { after, during, sight, type Seen } from "./model";
import { scaled } from "../../../support/depth";

type Case = DesiredClusterState & { seen: Seen };
type Status = Seen[string];

const flags = fc.subarray(["new", "uninstalled", "unmounted", "unconfigured", "unsecured", "safe", "left", "old"]);
/** Any status. */
const any = fc
  .tuple(
    fc.constantFrom(
      "unreachable",
      "foreign",
      "starting",
      "silent",
      "blank",
      "ready",
      "emptied",
      "whole",
      "torn",
      "partial",
      "synced",
      "donor",
      "joining",
      "split",
    ),
    fc.constantFrom("A", "A", "A", "B"),
    fc.integer({ min: -1, max: 3 }),
    fc.integer({ min: 1, max: 5 }),
    flags,
  )
  .map(([kind, uuid, seqno, size, more]) => [`${kind}@${uuid}:${seqno}/${size}`, ...more].join(","));
/** A member that is down. Most share one state UUID, so that not every plan is refused. */
const outage = fc
  .tuple(
    fc.constantFrom("whole", "whole", "whole", "torn", "partial", "ready", "blank", "emptied,new"),
    fc.constantFrom("A", "A", "A", "A", "A", "B"),
    fc.constantFrom(-1, 0, 1, 2, 3, 3, 3),
    fc.oneof(fc.constant([]), fc.constant([]), fc.constant(["safe"]), flags),
  )
  .map(([kind, uuid, seqno, more]) =>
    [kind.replace(/^(whole|torn|partial)/, `$1@${uuid}:${seqno}`), ...more].join(","),
  );
/** Statuses that do not block a running cluster. An unreachable member must be forgotten first. */
const beside = fc.constantFrom(
  "unreachable",
  "starting",
  "joining",
  "split",
  "blank",
  "ready",
  "ready,unmounted",
  "whole:2",
  "whole:2,left",
  "whole@B:2,left",
  "torn:2",
  "torn:-1",
  "partial:-1",
  "partial:-1,left",
  "partial:-1,new",
);
const inside = fc
  .tuple(
    fc.constantFrom("synced", "synced", "donor"),
    fc.subarray(["new", "unconfigured", "unsecured", "uninstalled", "old", "writer", "knows=few"]),
  )
  .map(([kind, more]) => [kind, ...more].join(","));

const members = (words: fc.Arbitrary<string>) => fc.array(words, { minLength: 1, maxLength: 5 });
/** One cluster whose members agree on its size, plus members outside it. */
const well = fc
  .tuple(inside, fc.array(fc.oneof(inside, beside), { maxLength: 4 }), fc.nat())
  .map(([first, rest, at]) => {
    const words = [...rest.slice(0, at % 5), first, ...rest.slice(at % 5)];
    const size = words.filter((word) => /^(synced|donor|joining)/.test(word)).length;
    return words.map((word) => word.replace(/^(\w+)/, /^(synced|donor|joining)/.test(word) ? `$1/${size}` : "$1"));
  });

/**
 * Generates cases from `words`. Any members are desired, in any order. Any may be forgotten, and one server may be due
 * for replacement.
 */
const cases = (words: fc.Arbitrary<string[]>): fc.Arbitrary<Case> =>
  words.chain((texts) => {
    const observed = Object.fromEntries(texts.map((text, index) => [`db-${index + 1}`, sight(text, texts.length)]));
    const names = Object.keys(observed);
    const mostlyNone = (arbitrary: fc.Arbitrary<string[]>) =>
      fc.oneof({ weight: 3, arbitrary: fc.constant<string[]>([]) }, { weight: 1, arbitrary });
    return fc.shuffledSubarray(names, { minLength: 1 }).chain((members) =>
      fc.record({
        members: fc.constant(members),
        forget: mostlyNone(fc.subarray(names)),
        replace: mostlyNone(fc.constantFrom(...members).map((name) => [name])),
        seen: fc.constant(observed),
      }),
    );
  });
const all = fc.oneof(cases(members(any)), cases(members(outage)), cases(well));

const runs = (each: Status) => each.is === "up" && each.primary && ["Synced", "Donor/Desynced"].includes(each.state);
const running = (observed: Seen) => Object.keys(observed).filter((name) => runs(observed[name]!));

/** The steps, or their refusal; any other error is a fault of the planner. */
function planned({ seen: observed, ...wanted }: Case): Step<Action>[] | Refused {
  try {
    return plan(wanted, observed);
  } catch (error) {
    if (error instanceof Refused) return error;
    throw error;
  }
}
function refusal(it: Case): Refused | undefined {
  const answer = planned(it);
  return answer instanceof Refused ? answer : undefined;
}

describe("galera plan, for any observed state", () => {
  const always = (holds: (it: Case, steps: Step<Action>[]) => void) =>
    fc.assert(
      fc.property(all, (it) => {
        if (isLost(it.seen)) return;
        const steps = planned(it);
        if (!(steps instanceof Refused)) holds(it, steps);
      }),
      { numRuns: scaled(5000) },
    );
  const on = (steps: Step<Action>[], ...what: Action[]) =>
    steps.filter((step) => what.includes(step.do)).flatMap((step) => step.on);
  /**
   * Checks whether no member is known to be serving although one may be, or an unresponsive member is already
   * configured.
   */
  const isLost = (observed: Seen) =>
    Object.values(observed).some((each) => each.is === "silent" && each.configured) ||
    (running(observed).length === 0 &&
      Object.values(observed).some(({ is }) => is === "up" || is === "starting" || is === "silent"));
  const holders = (observed: Seen) =>
    Object.entries(observed).flatMap(([name, each]) =>
      each.is === "down" && each.data.is !== "none" ? [{ name, ...each, ...each.data }] : [],
    );
  /** Checks whether a plan only prepares servers, and ends with a start whose member is not known yet. */
  const prepares = (steps: Step<Action>[]) => steps.at(-1)?.on.length === 0;
  const isGone = (each: Status) =>
    each.is === "foreign" || (each.is === "down" && (each.data.is === "none" || each.left));

  describe("a start", () => {
    const starts = (holds: (seed: string, it: Case, steps: Step<Action>[]) => void) =>
      always((it, steps) => on(steps, "bootstrap", "recover").forEach((seed) => holds(seed, it, steps)));

    it("happens at most once", () => always((_, steps) => ok(on(steps, "bootstrap", "recover").length <= 1)));

    it("never happens while a member is up, starting or unreachable (even if forgotten), or a desired member's volume is foreign", () =>
      starts((_, { members, seen: observed }) => {
        for (const [name, { is }] of Object.entries(observed))
          ok(is === "down" || (is === "foreign" && !members.includes(name)), `${name} is ${is}`);
      }));

    it("without data uses the first desired member, and only if no member has or had data", () =>
      starts((seed, { members, seen: observed }, steps) => {
        if (holders(observed).length > 0) return;
        deepEqual([on(steps, "bootstrap"), seed], [[members[0]], members[0]]);
        ok(Object.values(observed).every((each) => !(each.is === "down" && each.hasHadData)));
      }));

    it("with data uses the newest member, which must be whole, must not have left, and must have the only state UUID", () =>
      starts((seed, { seen: observed }) => {
        const whole = holders(observed).filter((each) => each.is !== "partial" && !each.left);
        const from = whole.find(({ name }) => name === seed);
        if (holders(observed).length === 0) return;
        ok(from);
        deepEqual(new Set(whole.map(({ uuid }) => uuid).filter(isNonZeroUuid)).size, 1);
        for (const each of holders(observed))
          ok(each.seqno <= from.seqno || (each.is !== "partial" && each.uuid !== from.uuid), `${each.name} is newer`);
        const verified = whole.filter(({ hasHadData }) => hasHadData);
        if (holders(observed).length > 1)
          ok(
            (verified.length > 0 ? verified : whole).every(({ seqno }) => seqno >= 0),
            "a position is unknown",
          );
        ok(isNonZeroUuid(from.uuid), "its history is unknown");
        const flagged = whole.filter(({ safeToBootstrap }) => safeToBootstrap);
        ok(flagged.length <= 1);
        if (from.is === "torn")
          ok(
            whole.every((each) => each.is === "torn" || each.seqno < from.seqno),
            "whole data are as new",
          );
        if (flagged[0]?.seqno === from.seqno && flagged[0].is === from.is) equal(from.name, flagged[0].name);
      }));

    it("is a recovery if any data was in use, and otherwise a bootstrap followed by `secure`", () =>
      starts((seed, { seen: observed }, steps) => {
        const used = holders(observed).some(({ hasHadData }) => hasHadData);
        deepEqual(
          [on(steps, "recover"), on(steps, "bootstrap"), on(steps, "secure")],
          used ? [[seed], [], []] : [[], [seed], [seed]],
        );
      }));
  });

  it("acts only on reachable members, joins only desired ones, prepares only those and bootstrap candidates, and removes only the others", () =>
    always(({ members, seen: observed }, steps) => {
      ok(
        (prepares(steps) ? steps.slice(0, -1) : steps).every(
          (step) =>
            step.on.length > 0 &&
            step.on.every(
              (name) => observed[name] && observed[name].is !== "unreachable" && observed[name].is !== "foreign",
            ),
        ),
      );
      for (const name of on(steps, "clean", "join", "restart", "verify"))
        ok(members.includes(name), `${name} is not wanted`);
      const seed = prepares(steps) ? holders(observed).map(({ name }) => name) : on(steps, "bootstrap", "recover");
      for (const name of on(steps, "install", "mount", "configure"))
        ok(members.includes(name) || seed.includes(name), `${name} is not wanted, nor where the cluster may start`);
      for (const name of on(steps, "leave")) ok(!members.includes(name), `${name} is wanted`);
    }));

  it("stops members that are up or starting when none is serving, and observes again before a start, but never stops a primary component", () =>
    fc.assert(
      fc.property(all, (it) => {
        if (!isLost(it.seen) || Object.values(it.seen).some(({ is }) => is === "silent")) return;
        const alive = Object.keys(it.seen).filter((name) => ["up", "starting"].includes(it.seen[name]!.is));
        const inPrimary = Object.values(it.seen).some((each) => each.is === "up" && each.primary);
        if (refusal(it)) return;
        ok(!inPrimary);
        const [stop, start, ...rest] = plan(it, it.seen);
        deepEqual([stop!.do, [...stop!.on].sort(), start!.on, rest], ["stop", alive, [], []]);
        ok(["bootstrap", "recover"].includes(start!.do));
      }),
      { numRuns: scaled(5000) },
    ));

  it("orders its steps, joins in the desired order, removes the highest name first, and ends by verifying all desired members", () =>
    always(({ members }, steps) => {
      const order = [
        "stop",
        "install",
        "mount",
        "configure",
        "start",
        "secure",
        "clean",
        "join",
        "restart",
        "leave",
        "verify",
      ];
      const places = steps.map((step) => order.indexOf(step.do.replace(/^(bootstrap|recover)$/, "start")));
      deepEqual(
        places,
        [...places].sort((a, b) => a - b),
      );
      deepEqual(
        on(steps, "join"),
        members.filter((name) => on(steps, "join").includes(name)),
      );
      deepEqual(on(steps, "leave"), on(steps, "leave").sort().reverse());
      if (steps.length > 0 && !prepares(steps)) deepEqual(steps.at(-1), { do: "verify", on: members });
    }));

  it("restarts each member with a pending restart once, and the busiest writers last", () =>
    always(({ members, seen: observed }, steps) => {
      const written = (name: string) => {
        const each = observed[name]!;
        return (each.is === "up" && each.written) || 0;
      };
      const old = members.filter((name) => {
        const each = observed[name]!;
        return each.is === "up" && each.primary && !each.current;
      });
      const silent = members.filter((name) => observed[name]!.is === "silent");
      deepEqual(on(steps, "restart").slice(0, silent.length), silent);
      deepEqual(on(steps, "restart").sort(), [...silent, ...old].sort());
      const then = on(steps, "restart").slice(silent.length).map(written);
      deepEqual(
        then,
        [...then].sort((a, b) => a - b),
      );
    }));

  it("restarts an unresponsive member only if its options change, and never bootstraps while one exists", () =>
    fc.assert(
      fc.property(all, (it) => {
        const statuses = Object.entries(it.seen);
        const silent = statuses.filter(([, { is }]) => is === "silent");
        if (silent.length === 0 || refusal(it)) return;
        const steps = plan(it, it.seen);
        for (const [name, each] of silent)
          ok(
            it.members.includes(name) &&
              "configured" in each &&
              !(each.configured && each.mounted) &&
              on(steps, "restart").includes(name) === !each.configured,
            name,
          );
        deepEqual(
          on(steps, "bootstrap", "recover", "stop").filter((name) => it.seen[name]!.is === "silent"),
          [],
        );
        deepEqual(on(steps, "bootstrap", "recover"), []);
      }),
      { numRuns: scaled(5000) },
    ));

  it("starts, joins, restarts and removes one member at a time", () =>
    always((_, steps) => {
      ok(
        (prepares(steps) ? steps.slice(0, -1) : steps).every(
          (step) => !["bootstrap", "recover", "join", "restart", "leave"].includes(step.do) || step.on.length === 1,
        ),
      );
      equal(new Set(on(steps, "bootstrap", "recover", "join")).size, on(steps, "bootstrap", "recover", "join").length);
      equal(new Set(on(steps, "leave")).size, on(steps, "leave").length);
    }));

  it("joins the desired members that are not running, if a member is running or is started", () =>
    always(({ members, seen: observed }, steps) => {
      const seed = on(steps, "bootstrap", "recover");
      if (running(observed).length + seed.length === 0)
        deepEqual(on(steps, "join", "leave", "clean", "secure", "verify"), []);
      else
        deepEqual(
          on(steps, "join"),
          members.filter(
            (name) => !running(observed).includes(name) && !seed.includes(name) && observed[name]!.is !== "silent",
          ),
        );
    }));

  it("moves aside only the data of members that left, and never joins a different state UUID", () =>
    always(({ seen: observed }, steps) => {
      const [from = ""] = [...running(observed), ...on(steps, "bootstrap", "recover")];
      const history =
        holders(observed).find(({ name }) => name === from)?.uuid ??
        (observed[from] as { uuid?: string } | undefined)?.uuid;
      const joining = holders(observed)
        .filter(({ name, is }) => on(steps, "join").includes(name) && is !== "partial")
        .filter(({ uuid }) => isNonZeroUuid(uuid));
      deepEqual(
        on(steps, "clean").sort(),
        joining.filter(({ uuid, left }) => left && uuid !== history).map(({ name }) => name),
      );
      for (const each of joining) ok(each.left || each.uuid === history, `${each.name} has another history`);
    }));

  it("never joins a member that has newer writes than the running members", () =>
    always(({ seen: observed }, steps) => {
      const last = Math.max(
        ...running(observed).map((name) => (observed[name] as { committed?: number }).committed ?? Infinity),
      );
      const history = new Set(running(observed).map((name) => (observed[name] as { uuid: string }).uuid));
      if (running(observed).length === 0) return;
      for (const { name, uuid, is, seqno } of holders(observed))
        if (on(steps, "join").includes(name) && is !== "partial" && history.has(uuid))
          ok(seqno <= last, `${name} is newer`);
      for (const name of on(steps, "stop"))
        ok(((observed[name] as { committed?: number }).committed ?? -1) <= last, `${name} is newer`);
    }));

  describe("done step by step", () => {
    const walk = (holds: (before: Seen, step: Step<Action>, now: Seen, it: Case) => void) =>
      always((it, steps) => {
        steps.reduce((before, step) => {
          const now = after(before, step);
          holds(before, step, now, it);
          return now;
        }, it.seen);
      });

    it("takes down at most one member per step, and keeps a majority of the primary and desired members, not counting one that leaves gracefully", () =>
      walk((before, step, now, { members }) => {
        const gone = running(before).filter((name) => !running(now).includes(name));
        if (gone.length === 0) return;
        const count =
          Object.entries(before).filter(([name, each]) => members.includes(name) || (each.is === "up" && each.primary))
            .length - (step.do === "leave" ? 1 : 0);
        ok(
          gone.length === 1 && running(now).length * 2 > count,
          `${lines([step]).join()} leaves ${running(now).length} of ${count}`,
        );
      }));

    it("prepares a member before it starts", () =>
      walk((before, { do: what, on }) => {
        if (!["bootstrap", "recover", "join"].includes(what)) return;
        for (const name of on) {
          const each = before[name]!;
          ok("installed" in each && each.installed && each.mounted && each.configured, `${name} is not prepared`);
        }
      }));

    it("joins, restarts and removes members only in a secured cluster, and restarts or removes only once all desired members run", () =>
      walk((before, step, _, { members }) => {
        if (!["join", "restart", "leave"].includes(step.do)) return;
        ok(running(before).length > 0);
        ok(Object.values(before).every((each) => each.is !== "up" || each.secured));
        if (step.do !== "join" && before[step.on[0]!]!.is !== "silent")
          for (const name of members) ok(runs(before[name]!), `${name} does not run`);
      }));

    it("converges with the desired members running and the others gone, or ends with members prepared for another observation", () =>
      always((it, steps) => {
        const end = steps.reduce((observed, step) => after(observed, step), it.seen);
        if (prepares(steps)) return;
        for (const [name, each] of Object.entries(end))
          ok(
            it.members.includes(name)
              ? runs(each)
              : isGone(each) || (each.is === "unreachable" && it.forget?.includes(name)),
            `${name} is ${each.is}`,
          );
        deepEqual(plan(it, end), []);
      }));
  });

  it("only prepares members when none is running and an unprepared member's position is unknown", () =>
    always((it, steps) => {
      if (!prepares(steps)) return;
      equal(running(it.seen).length, 0);
      ok(
        steps.slice(0, -1).every((step) => ["install", "mount", "configure"].includes(step.do)) &&
          ["bootstrap", "recover"].includes(steps.at(-1)!.do),
        lines(steps).join("; "),
      );
      const telling = holders(it.seen).filter((each) => hasRecoverableSeqno(each) && !each.left);
      ok(
        (holders(it.seen).length > 1 || telling[0]?.is === "torn") &&
          telling.some(
            ({ seqno, installed, mounted, configured }) => seqno < 0 && !(installed && mounted && configured),
          ),
        lines(steps).join("; "),
      );
    }));

  /**
   * Checks that no server is replaced, or that the cluster does not have exactly two members and all other desired
   * members are running.
   */
  const mayReplace = ({ members, replace = [], seen: observed }: Case) =>
    replace.length === 0 ||
    (members.length !== 2 && members.every((name) => replace.includes(name) || runs(observed[name]!)));

  it("replaces a server only if the cluster does not have exactly two members and all other desired members are running", () =>
    fc.assert(
      fc.property(all, (it) => {
        if (!mayReplace(it)) ok(refusal(it));
      }),
      { numRuns: scaled(5000) },
    ));

  it("refuses a running cluster only for an unreachable member that is not forgotten, or a server that cannot be replaced", () =>
    fc.assert(
      fc.property(cases(well), (it) => {
        const unseen = Object.keys(it.seen).filter((name) => it.seen[name]!.is === "unreachable");
        equal(
          refusal(it) !== undefined,
          unseen.some((name) => it.members.includes(name) || !it.forget?.includes(name)) || !mayReplace(it),
          refusal(it)?.message,
        );
      }),
      { numRuns: scaled(5000) },
    ));

  it("states the rule, the observed state and the way forward in every refusal", () =>
    fc.assert(
      fc.property(all, (it) => {
        const refused = refusal(it);
        if (refused)
          ok(
            /^refused: .{20,}\. Seen: db-\d(, db-\d)* .+\. Way forward: .{20,}\.$/.test(refused.message),
            refused.message,
          );
      }),
      { numRuns: scaled(2000) },
    ));
});

describe("galera plan, for a change of flavor or image", () => {
  /** The members, their statuses, and each one's pending change: none, flavor, image or both. */
  const cases = fc
    .record({
      words: fc.array(fc.constantFrom("synced", "synced,old", "synced,unconfigured", "whole:2"), {
        minLength: 3,
        maxLength: 5,
      }),
      which: fc.array(fc.nat(3), { minLength: 5, maxLength: 5 }),
    })
    .filter(({ words }) => words.filter((word) => word.startsWith("synced")).length * 2 > words.length)
    .map(({ words, which }) => {
      const members = words.map((_, index) => `db-${index + 1}`);
      const size = words.filter((word) => word.startsWith("synced")).length;
      const given = (bit: number, what: string) =>
        Object.fromEntries(members.filter((_, index) => which[index]! & bit).map((name) => [name, what]));
      return {
        members,
        seen: Object.fromEntries(
          members.map((name, index) => [
            name,
            sight(words[index]!.replace("synced", `synced/${size}`), members.length),
          ]),
        ) as Seen,
        pending: { resize: given(1, "large"), rebuild: given(2, "debian-13") },
      };
    });

  it("changes each server once, running members one at a time, and converges after an interruption at any step", () =>
    fc.assert(
      fc.property(cases, fc.nat(), ({ members, seen: observed, pending }, at) => {
        const left = structuredClone(pending);
        const done = { resize: [] as string[], rebuild: [] as string[] };
        let now = observed;
        const go = (steps: Step<Action>[]) =>
          steps
            .filter(({ on }) => on.length > 0)
            .forEach((step) => {
              if (step.do === "resize" || step.do === "rebuild") {
                ok(step.argument === "idle" || step.on.length === 1);
                for (const name of step.on) {
                  equal(now[name]!.is === "down", step.argument === "idle", name);
                  // All other members are up, so the cluster tolerates one more failure.
                  if (step.argument !== "idle")
                    ok(
                      members.every((other) => now[other]!.is === "up"),
                      `${name} is taken away while another is`,
                    );
                  delete left[step.do][name];
                }
                done[step.do].push(...step.on);
              }
              now = after(now, step);
            });
        const first = plan({ members, pending: left }, now);
        go(first.slice(0, at % (first.length + 1)));
        for (let round = 0; round < 2; round++) go(plan({ members, pending: left }, now));
        deepEqual(left, { resize: {}, rebuild: {} });
        deepEqual(
          [done.resize.sort(), done.rebuild.sort()],
          [Object.keys(pending.resize).sort(), Object.keys(pending.rebuild).sort()],
        );
        deepEqual(lines(plan({ members, pending: left }, now)), []);
        for (const name of members) equal(now[name]!.is, "up");
      }),
      { numRuns: scaled(500) },
    ));
});

describe("galera plan, for stopping a cluster", () => {
  const stops = (it: Case): Step<Action>[] | undefined => {
    try {
      return plan({ members: it.members, state: "stopped" }, it.seen);
    } catch (error) {
      if (error instanceof Refused) return undefined;
      throw error;
    }
  };
  const isHeld = (each: Status) => each.is === "down" && each.held === true;
  const whole = fc.integer({ min: 1, max: 5 }).map((count) => {
    const members = Array.from({ length: count }, (_, index) => `db-${index + 1}`);
    return { members, seen: Object.fromEntries(members.map((name) => [name, sight("synced", count)])) as Seen };
  });
  /** Returns every state that an interruption of these steps can leave. */
  const middles = (steps: Step<Action>[], observed: Seen): Seen[] =>
    steps.flatMap((step, index) => {
      const before = steps.slice(0, index).reduce((now, each) => after(now, each), observed);
      return [before, ...during(before, step), after(before, step)];
    });
  const end = (spec: DesiredClusterState, observed: Seen) =>
    plan(spec, observed).reduce((now, step) => after(now, step), observed);

  it("only holds members, running ones one at a time, until all are held", () =>
    fc.assert(
      fc.property(all, (it) => {
        const steps = stops(it);
        if (!steps) return;
        ok(steps.every((step) => step.do === "hold"));
        const held = steps.reduce((now, step) => {
          ok(step.on.filter((name) => runs(now[name]!)).length <= (step.on.length === 1 ? 1 : 0), lines([step]).join());
          return after(now, step);
        }, it.seen);
        ok(Object.values(held).every(isHeld));
        deepEqual(plan({ members: it.members, state: "stopped" }, held), []);
      }),
      { numRuns: scaled(2000) },
    ));

  it("stops a running cluster only if it consists of exactly the desired members", () =>
    fc.assert(
      fc.property(fc.oneof(cases(well), cases(members(any))), (it) => {
        const isWhole =
          Object.keys(it.seen).length === it.members.length &&
          it.members.every(
            (name) => runs(it.seen[name]!) && (it.seen[name] as { size: number }).size === it.members.length,
          );
        if (running(it.seen).length > 0) equal(stops(it) !== undefined, isWhole);
      }),
      { numRuns: scaled(2000) },
    ));

  it("can be resumed or reverted after two interruptions, and so can the next start, which recovers from the last member stopped", () =>
    fc.assert(
      fc.property(whole, fc.nat(), fc.nat(), ({ members, seen: observed }, first, second) => {
        const pick = (from: Seen[], at: number, otherwise: Seen) => from[at % Math.max(1, from.length)] ?? otherwise;
        const [stopping, starting] = [{ members, state: "stopped" as const }, { members }];
        const cut = pick(middles(plan(stopping, observed), observed), first, observed);
        const again = pick(middles(plan(stopping, cut), cut), second, cut);
        for (const halfway of [cut, again]) {
          ok(members.every((name) => runs(end(starting, halfway)[name]!)));
          deepEqual(plan(starting, end(starting, halfway)), []);
        }
        const stopped = end(stopping, again);
        ok(members.every((name) => isHeld(stopped[name]!)));
        const start = plan(starting, stopped);
        deepEqual(lines(start)[0], `recover ${members.at(-1)}`);
        const started = pick(middles(start, stopped), first, stopped);
        ok(members.every((name) => runs(end(starting, started)[name]!)));
        deepEqual(plan(starting, end(starting, started)), []);
        const back = stops({ members, seen: started });
        if (back) ok(Object.values(end(stopping, started)).every(isHeld));
        else
          ok(
            Object.values(started).every((each) => !("held" in each)),
            JSON.stringify(started),
          );
      }),
      { numRuns: scaled(150) },
    ));
});

describe("galera plan, for a major upgrade", () => {
  const [was, wanted] = ["10.11", "11.8"];
  /**
   * The stages of a member's upgrade: not begun (up or down), rebuilt without packages, installed, joined with old
   * system tables, and done.
   */
  const stages = [
    `synced,is=${was}`,
    `starting,is=${was}`,
    `split/1,is=${was}`,
    `synced,is=${was},unheld`,
    `whole:2,is=${was}`,
    `whole:2,uninstalled,unmounted,unconfigured,data=${was}`,
    `whole:2,data=${was},has=${wanted}`,
    `synced,is=${wanted},tables=${was}`,
    `synced,is=${wanted},older`,
    `synced,is=${wanted}`,
  ];
  const cases = fc
    .array(fc.constantFrom(...stages), { minLength: 1, maxLength: 5 })
    .filter((words) => words.filter((word) => word.startsWith("synced")).length * 2 > words.length)
    .map((words) => {
      const size = words.filter((word) => word.startsWith("synced")).length;
      const observed: Seen = Object.fromEntries(
        words.map((word, index) => [`db-${index + 1}`, sight(word.replace("synced", `synced/${size}`), words.length)]),
      );
      const old = Object.keys(observed).filter((_, index) => words[index]!.includes(`,is=${was}`));
      return {
        members: Object.keys(observed),
        seen: observed,
        rebuild: Object.fromEntries(old.map((name) => [name, "debian-13"])),
      };
    });
  const versionsOf = (observed: Seen) =>
    Object.values(observed).map((each) =>
      "installed" in each ? [each.version, each.writtenBy, each.tables, each.unheld] : [],
    );

  it("upgrades each member and its system tables once, running members one at a time, and converges after interruptions", () =>
    fc.assert(
      fc.property(cases, fc.nat(), fc.nat(), ({ members, seen: observed, rebuild }, ...cuts) => {
        const left = { ...rebuild };
        let now = observed;
        const plans = () =>
          plan({ members, pending: { resize: {}, rebuild: left }, version: wanted }, under(wanted, now));
        const go = (steps: Step<Action>[]) =>
          steps.forEach((step) => {
            if (step.do === "rebuild") {
              if (step.argument !== "idle")
                ok(
                  step.on.length === 1 && members.every((other) => now[other]!.is === "up"),
                  `${step.on.join()} is taken away while another is`,
                );
              for (const name of step.on) {
                ok(name in left, `${name} is rebuilt again`);
                delete left[name];
              }
            }
            if (["join", "recover", "upgrade"].includes(step.do)) equal(step.on.length, 1);
            if (step.do === "install")
              for (const name of step.on)
                ok(
                  [undefined, wanted].includes((now[name] as { version?: string }).version),
                  `${name} has ${was} on its disk`,
                );
            for (const name of step.on)
              if (step.do === "upgrade")
                ok(
                  now[name]!.is === "up" && (now[name] as { version?: string }).version === wanted,
                  `${name} is not of ${wanted} yet`,
                );
            now = after(now, step);
          });
        for (const cut of cuts) {
          const steps = plans();
          go(steps.slice(0, cut % (steps.length + 1)));
        }
        for (let round = 0; round < 2; round++) go(plans());
        deepEqual([left, lines(plans())], [{}, []]);
        deepEqual(
          versionsOf(now),
          members.map(() => [wanted, wanted, wanted, undefined]),
        );
        for (const name of members) equal(now[name]!.is, "up");
      }),
      { numRuns: scaled(1000) },
    ));

  it("refuses a downgrade once a newer version has opened any data, and unsupported upgrade paths", () =>
    fc.assert(
      fc.property(
        cases,
        fc.constantFrom(was, "10.6", "12.3", "11.4"),
        ({ members, seen: observed, rebuild }, version) => {
          const opened = Object.values(observed).map((each) => (each as { writtenBy?: string }).writtenBy);
          const isBack =
            version === was &&
            !opened.includes(wanted) &&
            !Object.values(observed).some((each) => (each as { version?: string }).version === wanted);
          const isNext =
            version === "11.4" &&
            !opened.includes(wanted) &&
            !Object.values(observed).some((each) => (each as { version?: string }).version === wanted);
          const refused = refusal({ members, seen: observed, pending: { resize: {}, rebuild }, version });
          equal(refused === undefined, isBack || isNext, refused?.message);
        },
      ),
      { numRuns: scaled(1000) },
    ));
});

describe("galera plan, while members reject logins", () => {
  const cases = fc
    .array(
      fc.constantFrom("silent,locked", "silent,locked", "silent,locked", "synced", "synced,knows=few", "whole:2"),
      { minLength: 1, maxLength: 5 },
    )
    .filter(
      (words) =>
        words.includes("silent,locked") && words.filter((word) => word !== "whole:2").length * 2 > words.length,
    )
    .map((words) => {
      const size = words.filter((word) => word !== "whole:2").length;
      return Object.fromEntries(
        words.map((word, index) => [`db-${index + 1}`, sight(word.replace("synced", `synced/${size}`), words.length)]),
      ) as Seen;
    });
  /** Returns every state that an interruption of these steps can leave. */
  const middles = (steps: Step<Action>[], observed: Seen): Seen[] =>
    steps.flatMap((step, index) => {
      const before = steps.slice(0, index).reduce((now, each) => after(now, each), observed);
      return [before, ...(step.on.length > 0 ? during(before, step) : []), after(before, step)];
    });

  it("restores all members and their accounts within one run after two interruptions, and never bootstraps a second cluster", () =>
    fc.assert(
      fc.property(cases, fc.nat(), fc.nat(), (observed, ...cuts) => {
        const members = Object.keys(observed);
        const go = (now: Seen, steps: Step<Action>[]) =>
          steps.reduce((before, step) => {
            if (["bootstrap", "recover"].includes(step.do))
              ok(
                Object.values(before).every(({ is }) => is === "down"),
                lines(steps).join("; "),
              );
            return after(before, step);
          }, now);
        let now = observed;
        for (const cut of cuts) {
          const all = middles(plan({ members }, now), now);
          now = all[cut % Math.max(1, all.length)] ?? now;
        }
        for (let round = 0; round < 3; round++) now = go(now, plan({ members }, now));
        deepEqual(lines(plan({ members }, now)), []);
        for (const name of members) ok(runs(now[name]!), name);
      }),
      { numRuns: scaled(300) },
    ));
});
