import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { planClusterChanges } from "../../../../provider/datastores/cassandra/plan";
import { isServing, type RunningStatus } from "../../../../provider/datastores/cassandra/status";
import { Refused } from "../../../../provider/errors";
import type { Step } from "../../../../provider/planning/step";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { during } from "./interruptions";
import { happened } from "./happened";
import { after, blank, named, placesIn, running, type Seen, type Status } from "./model";
import { isWell, run } from "./run";
import { lose, move, noRows, unread, write, type Rows } from "./rows";
import { scaled } from "../../../support/depth";

/** Returns the status of a serving member, or else the last running status of a stopped one. */
const toldIn = (observed: Seen): RunningStatus =>
  [
    ...Object.values(observed).filter(isServing),
    ...Object.values(observed).flatMap(({ was }) => was ?? []),
  ][0] as RunningStatus;

/** Returns a seeded pseudorandom number generator. */
function drawing(seed: number): () => number {
  let last = seed;
  return () => (last = (Math.imul(last, 1103515245) + 12345) >>> 1);
}

describe("cassandra plan, while clients write", () => {
  /**
   * A sequence of events in a ring: it is resized, or a member loses power, loses its volume, or is gone permanently.
   */
  const lives = fc.record({
    size: fc.integer({ min: 1, max: 7 }),
    copies: fc.integer({ min: 1, max: 3 }),
    seed: fc.nat(),
    events: fc.array(
      fc.record({
        what: fc.constantFrom("size", "size", "blank", "down", "unreachable"),
        size: fc.integer({ min: 1, max: 7 }),
        who: fc.nat(6),
      }),
      { minLength: 1, maxLength: 4 },
    ),
  });
  type Life = typeof lives extends fc.Arbitrary<infer Value> ? Value : never;

  /** Simulates the events, with writes before each step. Returns the lost writes and the number of refused plans. */
  function live({ size, copies, seed, events }: Life, isDone: (step: Step) => boolean = () => true) {
    const draw = drawing(seed);
    const most = Math.min(copies, size);
    let members = named(size);
    let observed = running(members, most);
    const clients = noRows(() => most);
    const accounts = noRows((now) => toldIn(now).own);
    const all: Rows[] = [clients, accounts];
    const lost: string[] = [];
    let refused = 0;
    for (const event of events) {
      all.forEach((rows) => write(rows, observed, 20, draw));
      const name = members[event.who % members.length]!;
      // The data of a single member has no other replica.
      if (members.length === 1 && ["blank", "unreachable"].includes(event.what)) continue;
      const wanted = event.what === "size" ? named(event.size) : members;
      const isForgotten = event.what === "unreachable";
      const change = event.what === "size" ? observed : happened(observed, `${name}=${event.what}`);
      const spec = { members: isForgotten ? members.filter((each) => each !== name) : wanted, forget: [name] };
      const there = { ...Object.fromEntries(spec.members.map((each) => [each, change[each] ?? blank])), ...change };
      let steps: Step[];
      try {
        steps = run(spec, there);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        refused++;
        continue;
      }
      if (["blank", "unreachable"].includes(event.what)) all.forEach((rows) => lose(rows, name));
      observed = there;
      for (const step of steps.filter(({ on }) => on.length > 0)) {
        if (isDone(step)) all.forEach((rows) => write(rows, observed, 3, draw));
        const next = after(observed, step, spec.members);
        if (isDone(step)) all.forEach((rows) => move(rows, step, [observed, next]));
        observed = next;
      }
      members = spec.members;
      deepEqual(isWell(members, observed), []);
      if (unread(clients, observed).length > 0) lost.push(`${event.what} ${name} of clients`);
      if (unread(accounts, observed).length > 0) lost.push(`${event.what} ${name} of accounts`);
    }
    return { lost, refused, written: clients.acknowledged.length };
  }

  it("loses no acknowledged write when members are added, removed or lost", () => {
    let [done, refused] = [0, 0];
    fc.assert(
      fc.property(lives, (life) => {
        const end = live(life);
        deepEqual(end.lost, []);
        ok(end.written > 0);
        refused += end.refused;
        done += life.events.length - end.refused;
      }),
      { numRuns: scaled(300) },
    );
    ok(done > scaled(200), `only ${done} changes were made, and ${refused} refused`);
  });

  it("would lose writes without the repair steps", () => {
    const lives = Array.from({ length: 30 }, (_, seed) => ({
      ...{ size: 4, copies: 3, seed },
      events: [{ what: "blank" as const, size: 4, who: seed }],
    }));
    ok(lives.some((life) => live(life, (step) => step.do !== "repair").lost.length > 0));
  });
});

/** A running ring and its desired members. */
const rings = fc
  .record({
    from: fc.integer({ min: 1, max: 6 }),
    to: fc.integer({ min: 1, max: 6 }),
    copies: fc.integer({ min: 1, max: 3 }),
  })
  .map(({ from, to, copies }) => {
    const members = named(to);
    const observed = running(named(from), Math.min(copies, from, to));
    return {
      members,
      was: named(from),
      seen: { ...Object.fromEntries(members.map((name) => [name, blank])), ...observed },
    };
  });

/** Returns every state that can be observed if the plan is interrupted in any step. */
const middles = (steps: Step[], observed: Seen, members: string[]): Seen[] => {
  const all: Seen[] = [observed];
  let now = observed;
  for (const step of steps.filter(({ on }) => on.length > 0)) {
    all.push(...during(now, step, members));
    now = after(now, step, members);
    all.push(now);
  }
  return all;
};
const pick = <Each>(from: Each[], at: number): Each => from[at % from.length]!;

describe("cassandra plan, after a power loss", () => {
  it("starts all members that have data and never bootstraps, whichever members lost power in whichever step", () =>
    fc.assert(
      fc.property(rings, fc.nat(), fc.nat(), ({ members, seen: observed }, at, who) => {
        const cut = pick(middles(run({ members }, observed), observed, members), at);
        const dark = Object.keys(cut)
          .filter((_, index) => (who >> index) % 2 === 0)
          .reduce((now, name) => happened(now, `${name}=down`), cut);
        const steps = run({ members }, dark);
        deepEqual(
          steps.filter((step) => step.do === "bootstrap"),
          [],
        );
        const end = steps.filter(({ on }) => on.length > 0).reduce((now, step) => after(now, step, members), dark);
        deepEqual(isWell(members, end), []);
      }),
      { numRuns: scaled(500) },
    ));
});

describe("cassandra plan, when the flavor or image changes", () => {
  const given = (names: string[], which: number, what: string) =>
    Object.fromEntries(names.filter((_, index) => (which >> index) % 2 === 1).map((name) => [name, what]));

  it("changes each server once, one at a time while all others are up, even if interrupted after any step", () =>
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 6 }),
        ...([fc.nat(63), fc.nat(63), fc.nat(63), fc.nat()] as const),
        (size, resizes, rebuilds, away, at) => {
          const members = named(size);
          const pending = { resize: given(members, resizes, "large"), rebuild: given(members, rebuilds, "debian-13") };
          const wanted = structuredClone(pending);
          const done = { resize: [] as string[], rebuild: [] as string[] };
          let now = Object.keys(given(members, away, "")).reduce(
            (observed, name) => happened(observed, `${name}=down`),
            running(members),
          );
          const go = (steps: Step[]) => {
            for (const step of steps.filter(({ on }) => on.length > 0)) {
              if (step.do === "resize" || step.do === "rebuild") {
                const isUp = (name: string) => now[name]!.is === "up";
                if (step.argument === "idle") ok(!step.on.some(isUp));
                else
                  ok(step.on.length === 1 && members.every(isUp), `${step.on.join()} is taken away while another is`);
                step.on.forEach((name) => delete pending[step.do as "resize"][name]);
                done[step.do].push(...step.on);
              }
              now = after(now, step, members);
            }
          };
          const first = planClusterChanges({ members, pending }, now);
          go(first.slice(0, at % (first.length + 1)));
          for (let round = 0; round < 3; round++) go(planClusterChanges({ members, pending }, now));
          deepEqual(planClusterChanges({ members, pending }, now), []);
          deepEqual(done.resize.sort(), Object.keys(wanted.resize).sort());
          deepEqual(done.rebuild.sort(), Object.keys(wanted.rebuild).sort());
          deepEqual(isWell(members, now), []);
        },
      ),
      { numRuns: scaled(500) },
    ));
});

describe("cassandra plan, when the cluster is being stopped", () => {
  it("can be resumed or reverted after any interruption, and the cluster starts healthy again", () =>
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 6 }), fc.nat(), (size, at) => {
        const members = named(size);
        const observed = running(members);
        const stop = { members, state: "stopped" as const };
        const end = (spec: DesiredClusterState, from: Seen) =>
          run(spec, from)
            .filter(({ on }) => on.length > 0)
            .reduce((now, step) => after(now, step, members), from);
        const cut = pick(middles(run(stop, observed), observed, members), at);
        const held = end(stop, cut);
        ok(Object.values(held).every((status) => status.is === "down" && status.held));
        for (const halfway of [cut, held]) deepEqual(isWell(members, end({ members }, halfway)), []);
      }),
      { numRuns: scaled(200) },
    ));
});

describe("cassandra plan, after random failures", () => {
  const words = [
    ...[
      "down",
      "down",
      "blank",
      "blank",
      "blank",
      "emptied",
      "unreachable",
      "cut",
      "silent",
      "held",
      "left",
      "removed",
    ],
    ...["surplus", "old", "unconfigured", "unsecured", "uninstalled", "unmounted", "new"],
    ...["cut-in:leave:0", "cut-in:leave:1", "cut-in:leave:2", "cut-in:leave:3"],
    ...["cut-in:join:0", "cut-in:join:0", "cut-in:join:1", "cut-in:join:2", "cut-in:join:3", "cut-in:join:4"],
  ];
  const happenings = fc.array(fc.tuple(fc.nat(6), fc.constantFrom(...words)), { minLength: 1, maxLength: 4 });
  /**
   * Checks whether an event is possible. Only a member without data can join, and a member can leave only if enough
   * remain. Both need all other members to be up.
   */
  const mayHappen = (observed: Seen, name: string, word: string): boolean => {
    const status = observed[name]!;
    const isBlank = status.is === "down" && !status.data && !status.hasHadData && !status.left;
    const places = placesIn(observed);
    const isAtRest = (other: string) =>
      isServing(observed[other]!) || (observed[other]!.is === "down" && !places.includes(other));
    const allOthersServe = Object.keys(observed).every((other) => other === name || isAtRest(other));
    if (word.startsWith("cut-in:join")) return isBlank && allOthersServe && Object.values(observed).some(isServing);
    if (word === "removed") return status.is === "down" && status.hasHadData && Object.values(observed).some(isServing);
    if (word === "held") return status.is === "up" || (status.is === "down" && status.data);
    if (["unreachable", "blank", "cut"].includes(word)) return true;
    if (!isServing(status)) return false;
    const { copies, own } = status as RunningStatus;
    const isLeaving = word === "left" || word.startsWith("cut-in:leave");
    return !isLeaving || (allOthersServe && places.length > Math.max(copies, own));
  };
  /** Checks that each removal can be observed. If the member's volume does not record it, only running members know. */
  const isTold = (observed: Seen): boolean =>
    Object.values(observed).some(isServing) ||
    Object.values(observed).every((status) => {
      const state = "state" in status ? status.state : status.was?.state;
      return state !== "gone" || ("left" in status && status.left);
    });
  const seenOnce = (observed: Seen, happening: [number, string][]): Seen =>
    happening.reduce((now, [who, word]) => {
      const name = pick(Object.keys(now), who);
      const next = mayHappen(now, name, word) ? happened(now, `${name}=${word}`) : now;
      return isTold(next) ? next : now;
    }, observed);

  it("converges in one run, or refuses with a reason", () => {
    let [ended, refused] = [0, 0];
    fc.assert(
      fc.property(rings, happenings, ({ members, seen: observed }, happening) => {
        const now = seenOnce(observed, happening);
        try {
          const steps = run({ members, forget: Object.keys(observed) }, now);
          const end = steps.filter(({ on }) => on.length > 0).reduce((each, step) => after(each, step, members), now);
          deepEqual(isWell(members, end), []);
          ended++;
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
          ok(/^refused: .{20,}\. Seen: .+\. Way forward: .{20,}\.$/.test(error.message), error.message);
          refused++;
        }
      }),
      { numRuns: scaled(1500) },
    );
    ok(ended > scaled(300) && refused > scaled(100), `${ended} ended, ${refused} were refused`);
  });
});

describe("cassandra plan, while no member serves", () => {
  const marks = { installed: true, mounted: true, configured: true, hasHadData: false, left: false };
  const statuses: Status[] = [
    blank,
    { is: "down", data: true, ...marks },
    { is: "starting", ...marks },
    { is: "down", data: true, ...marks, hasHadData: true, left: true },
    { is: "down", data: false, ...marks, hasHadData: true, left: true },
    { is: "down", data: true, ...marks, hasHadData: true },
  ];
  const isBare = (status: Status) => status.is === "down" && !status.data;

  it("bootstraps only the first member, and only if all others are empty or its bootstrap had already begun", () => {
    let begun = 0;
    fc.assert(
      fc.property(fc.array(fc.constantFrom(...statuses), { minLength: 1, maxLength: 4 }), fc.nat(3), (all, leavers) => {
        const observed = Object.fromEntries(all.map((status, index) => [`db-${index + 1}`, status]));
        const members = named(Math.max(1, all.length - leavers));
        try {
          const on = planClusterChanges({ members }, observed).flatMap((step) =>
            step.do === "bootstrap" ? step.on : [],
          );
          if (on.length === 0) return;
          begun++;
          deepEqual(on, ["db-1"]);
          const [first, ...others] = all as [Status, ...Status[]];
          ok(others.every(isBare) || !isBare(first), JSON.stringify(all));
          ok(
            all.every((status) => isBare(status) || ("hasHadData" in status && !status.hasHadData)),
            JSON.stringify(all),
          );
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
        }
      }),
      { numRuns: scaled(2000) },
    );
    ok(begun > scaled(100), `only ${begun} were begun`);
  });
});
