import { equal } from "node:assert/strict";
import { setImmediate as tick } from "node:timers/promises";
import { schedule, type Schedulable } from "../../../tools/tests/schedule";

/** Runs jobs of equal length. In the result, `+a` is the start of the job `a` and `-a` its end. */
async function trace(capacity: number, jobs: Record<string, Schedulable>): Promise<string> {
  const events: string[] = [];
  const named = Object.entries(jobs).map(([name, job]) => ({ ...job, name }));
  await schedule(named, capacity, async ({ name }) => {
    events.push(`+${name}`);
    await tick();
    events.push(`-${name}`);
  });
  return events.join(" ");
}

describe("the test scheduler", () => {
  it("runs as many jobs as fit", async () =>
    equal(await trace(2, { a: { load: 1 }, b: { load: 1 }, c: { load: 1 } }), "+a +b -a +c -b -c"));

  it("runs a job alone that is larger than the machine", async () =>
    equal(await trace(0, { a: { load: 1 }, b: { load: 1 } }), "+a -a +b -b"));

  it("never runs two suites on guests at a time, and runs other jobs meanwhile", async () => {
    const onGuests = { load: 1, exclusive: "guests" };
    equal(await trace(8, { a: onGuests, b: onGuests, c: { load: 1 } }), "+a +c -a +b -c -b");
  });
});
