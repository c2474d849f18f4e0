import { deepEqual } from "node:assert/strict";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { today } from "../harness/interruptions";

const creation = ["install", "mount", "configure", "bootstrap", "secure", "join", "verify"];
const three = ["events-1", "events-2", "events-3"];
const four = [...three, "events-4"];

describe("a Cassandra cluster on real guests, with each step interrupted", function () {
  const fixture = new CassandraFixture(this);
  /** Interrupts the first of these steps that a run reaches. */
  const cutAt = (steps: string[], place: number) =>
    fixture.cutAt(steps, today.kind(steps[0]!, place), today.after(place));

  for (const [place, step] of creation.entries())
    it(`has its ${step} step interrupted by ${today.kind(step, place)} during creation`, () =>
      cutAt(creation.slice(place), place));

  it("then forms a ring of three, and a client starts to write", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it(`grows, although the join is interrupted by ${today.kind("join", 10)} and a tidy by ${today.kind("tidy", 11)}`, async () => {
    await fixture.setConfig({ members: 4 });
    await fixture.during(
      "grow 3 to 4, cut",
      async () => {
        await cutAt(["join"], 10);
        await cutAt(["tidy"], 11);
        await fixture.up();
      },
      { within: 120 },
    );
    await fixture.whole(four);
    await fixture.nothingToDo();
  });

  it(`shrinks, although the leave is interrupted by ${today.kind("leave", 12)}`, async () => {
    await fixture.setConfig({ members: 3 });
    await fixture.during(
      "shrink 4 to 3, cut",
      async () => {
        await cutAt(["leave"], 12);
        await fixture.up();
      },
      { within: 120 },
    );
    deepEqual(await fixture.servers(), three);
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it(`restores a lost member, although the repair is interrupted by ${today.kind("repair", 13)} and the join by ${today.kind("join", 14)}`, async () => {
    await fixture.during(
      "a lost member, cut",
      async () => {
        await fixture.lose("events-3");
        await cutAt(["repair"], 13);
        await cutAt(["join"], 14);
        await fixture.up();
      },
      { within: 120 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it(`stops and starts, although interrupted by ${today.kind("hold", 15)} and by ${today.kind("start", 16)}`, async () => {
    await fixture.during(
      "stop and start, cut",
      async () => {
        await fixture.setConfig({ state: "stopped" });
        await cutAt(["hold"], 15);
        await fixture.up();
        await fixture.nothingToDo();
        await fixture.setConfig({ state: "running" });
        await cutAt(["start"], 16);
        await fixture.up();
        await fixture.untilItWrites();
      },
      { within: 900 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
