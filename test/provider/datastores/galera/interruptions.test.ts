import { deepEqual, equal } from "node:assert/strict";
import { galera } from "../../../../provider/datastores/galera";
import { plan } from "../../../../provider/datastores/galera/plan";
import { cuts as cutsOf } from "./interruptions";
import { after, all, named, sight, type Seen } from "./model";

/**
 * The desired members and the initial state. `was` lists the previous members, for a change that is reverted halfway.
 */
interface Operation {
  members: string[];
  start: Seen;
  was?: string[];
}

/** Returns a cluster that is healthy except for a pending change of options. */
const renewed = (members: string[]) => all(members, "synced,unconfigured");
const blank = (...members: string[]) => all(members, "blank");
const of = (words: string[]): Seen =>
  Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)]));

const operations: Record<string, Operation> = {
  "a creation of 1": { members: named(1), start: blank(...named(1)) },
  "a creation of 3": { members: named(3), start: blank(...named(3)) },
  "a creation of 5": { members: named(5), start: blank(...named(5)) },
  "a grow from 1 to 3": { members: named(3), start: { ...renewed(named(1)), ...blank("db-2", "db-3") }, was: named(1) },
  "a grow from 3 to 5": { members: named(5), start: { ...renewed(named(3)), ...blank("db-4", "db-5") }, was: named(3) },
  "a shrink from 3 to 1": { members: named(1), start: renewed(named(3)), was: named(3) },
  "a shrink from 5 to 3": { members: named(3), start: renewed(named(5)), was: named(5) },
  "a shrink without one in the middle": { members: ["db-1", "db-3", "db-4"], start: renewed(named(4)), was: named(4) },
  "a swap of one member for another": {
    members: ["db-2"],
    start: { ...renewed(["db-1"]), ...blank("db-2") },
    was: ["db-1"],
  },
  "a settings change that restarts 3": {
    members: named(3),
    start: all(named(3), "synced,unconfigured,old"),
    was: named(3),
  },
  "a settings change that restarts 1": {
    members: named(1),
    start: all(named(1), "synced,unconfigured,old"),
    was: named(1),
  },
  "a grow from 3 to 5 with a restart": {
    members: named(5),
    start: { ...all(named(3), "synced,unconfigured,old"), ...blank("db-4", "db-5") },
    was: named(3),
  },
  "a shrink from 5 to 3 with a restart": {
    members: named(3),
    start: all(named(5), "synced,unconfigured,old"),
    was: named(5),
  },
  "a revert of settings that made one member unresponsive": {
    members: named(3),
    start: of(["synced/3,unconfigured", "silent,unconfigured", "synced/3,unconfigured"]),
  },
  "a revert of settings that made one of two members unresponsive": {
    members: named(2),
    start: of(["synced/2,unconfigured", "silent,unconfigured"]),
  },
  "a server replacement": { members: named(3), start: { ...all(named(3), "synced/2"), ...blank("db-2") } },
  "a server replacement that keeps the volume": {
    members: named(3),
    start: of(["synced/2", "whole:5,uninstalled,unmounted,unconfigured", "synced/2"]),
  },
  "a recovery of 3": { members: named(3), start: of(["whole:81", "whole:95", "whole:95"]) },
  "a recovery of 3 from a leaving member": {
    members: named(3),
    start: of(["whole:81", "whole:81", "partial:-1", "whole:95,unmounted"]),
  },
  "a revert of a half-finished grow": {
    members: named(3),
    start: of([
      "synced/4,unconfigured",
      "synced/4,unconfigured",
      "synced/4,unconfigured",
      "synced/4,new",
      "starting,new",
    ]),
  },
  "a revert of a half-finished shrink": {
    members: named(5),
    start: of([
      "synced/3,unconfigured",
      "synced/3,unconfigured",
      "synced/3,unconfigured",
      "whole:9",
      "whole:9,left,unconfigured",
    ]),
  },
  "a revert of a shrink after the cluster was recreated": {
    members: named(3),
    start: of(["synced@A/1", "whole@B:9,left", "whole@B:9,left"]),
  },
};

describe("galera plan, interrupted", () => {
  for (const [name, { members, start, was }] of Object.entries(operations)) {
    it(`converges wherever ${name} is interrupted`, () => {
      for (const [cut, halfway] of cuts(members, start)) reaches(members, halfway, cut);
    });

    if (was)
      it(`restores the previous cluster when ${name} is interrupted and reverted`, () => {
        for (const [cut, halfway] of cuts(members, start)) reaches(was, outdated(halfway), cut);
      });
  }

  it("converges within one run after any interruption of a revert of settings that made all members unresponsive", () => {
    for (const count of [1, 3])
      for (const [cut, halfway] of cuts(named(count), all(named(count), "silent,unconfigured"))) {
        let observed = halfway;
        for (let round = 1; round <= 3; round++)
          observed = plan({ members: named(count) }, observed).reduce((now, step) => after(now, step), observed);
        deepEqual([observed, plan({ members: named(count) }, observed)], [all(named(count), "synced"), []], cut);
      }
  });

  for (const name of ["a creation of 3", "a grow from 3 to 5", "a shrink from 5 to 3"]) {
    const { members, start, was } = operations[name]!;
    it(`converges when ${name} is interrupted twice`, () => {
      for (const [first, halfway] of cuts(members, start))
        for (const [second, later] of cuts(members, halfway)) reaches(members, later, `${first}; ${second}`);
    });

    if (was)
      it(`converges when ${name} is interrupted, reverted, interrupted and requested again`, () => {
        for (const [first, halfway] of cuts(members, start))
          for (const [second, later] of cuts(was, outdated(halfway)))
            reaches(members, outdated(later), `${first}; taken back: ${second}`);
      });
  }
});

const cuts = (members: string[], start: Seen) => cutsOf({ members }, start);

/** Asserts that one plan leads to a healthy cluster of exactly `members`, and that the next plan is empty. */
function reaches(members: string[], observed: Seen, cut: string): void {
  const end = plan({ members }, observed).reduce((now, step) => after(now, step), observed);
  deepEqual(Object.fromEntries(members.map((name) => [name, end[name]])), all(members, "synced"), cut);
  for (const [name, each] of Object.entries(end))
    if (!members.includes(name)) equal(isGone(each), true, `${name} after ${cut}`);
  deepEqual(plan({ members }, end), [], cut);
}

const isGone = (each: Seen[string]) => each.is === "down" && (each.data.is === "none" || each.left);

/** Returns the same statuses after the desired member list has changed. */
const outdated = (observed: Seen): Seen =>
  Object.fromEntries(
    Object.entries(observed).map(([name, each]) => [name, galera.options.withPendingChange(each, { members: true })]),
  );
