import { match } from "node:assert/strict";
import { today } from "../harness/interruptions";
import { VerticaFixture } from "../harness/vertica/fixture";

const creation = ["install", "mount", "configure", "enrol", "bootstrap", "secure", "verify"];
const ballastMib = 4;

describe("a cluster of Vertica's stand-in on real guests, with each step interrupted", function () {
  const fixture = new VerticaFixture(this);

  /** Interrupts one run in each of these steps, completes a run, and waits until the client writes. */
  async function cutEach(steps: string[], first: number): Promise<void> {
    await fixture.cutEach(steps, first);
    await fixture.up();
    await fixture.untilItWrites();
  }

  for (const [place, step] of creation.entries())
    it(`has its ${step} step interrupted by ${today.kind(step, place)} during creation`, () =>
      fixture.cutAt(creation.slice(place), today.kind(step, place), today.after(place)));

  it("is then healthy, and a client starts to write", async () => {
    await fixture.up();
    await fixture.again();
    await fixture.loadBallast(ballastMib);
    await fixture.write();
  });

  it("grows by a member, although each step is interrupted", async () => {
    await fixture.wantLicense();
    await fixture.setConfig({ members: 4 });
    await fixture.during("grow 3 to 4, cut", () => cutEach(["enrol", "tune", "join", "rebalance"], 10), {
      within: 120,
    });
    await fixture.isWell(4, 1);
    await fixture.hasBallast(ballastMib);
  });

  it("moves no rows to a member whose volume is full", async () => {
    const [guest, filler] = [fixture.cluster.guest("warehouse-3"), "/var/lib/datastore/filler"];
    await guest.probe(`fallocate -l $(($(df -k --output=avail /var/lib/datastore | tail -n 1) - 4096))KiB ${filler}`);
    await fixture.setConfig({ members: 3, without: ["warehouse-2"] });
    match(
      await fixture.refused(["up", "--yes", "--skip-preview"]),
      /cannot rebalance unless every member has enough free space.*warehouse-3 needs/,
    );
    await guest.probe(`rm ${filler}`);
  });

  it("shrinks by a member, although each step is interrupted", async () => {
    await fixture.during("shrink 4 to 3, cut", () => cutEach(["drain", "leave"], 14), { within: 120 });
    await fixture.isWell(3, 1);
    await fixture.hasBallast(ballastMib);
  });

  it("restarts its nodes, although a restart is interrupted", async () => {
    await fixture.setConfig({ configuration: { HTTPServerPortOffset: 3011 } });
    await fixture.during("a restart, cut", () => cutEach(["restart"], 16), { within: 120 });
    await fixture.isWell(3, 1);
  });

  it("upgrades to the next release, although the fetch, the stop and the start are interrupted", async () => {
    await fixture.wantRelease("25.1.0-0");
    await fixture.during("24.4 to 25.1, cut", () => cutEach(["fetch", "hold", "start"], 17), { within: 900 });
    match((await fixture.column("SELECT version()"))[0]!, /v25\.1\.0-0/);
    await fixture.isWell(3, 1);
  });

  it("starts with `recovery` after all members lose power, although the recovery is interrupted", async () => {
    const outage = async () => {
      await fixture.setConfig({ recovery: (await fixture.loseAllPower()).recovery });
      await cutEach(["recover"], 20);
    };
    await fixture.during("power lost on all, decided, cut", outage, { within: 900 });
    await fixture.isWell(3, 1);
    await fixture.hasBallast(ballastMib);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
