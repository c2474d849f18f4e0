import { match } from "node:assert/strict";
import { today } from "../lives/cuts";
import { VerticaTrial } from "../lives/vertica/trial";

const creation = ["install", "mount", "configure", "enrol", "bootstrap", "secure", "verify"];
const ballastMib = 4;

describe("a cluster of Vertica's stand-in on real guests, each step cut", function () {
  const trial = new VerticaTrial(this);

  /** Cuts one run in each of these steps, lets the next run end, and waits for the client. */
  async function cutEach(steps: string[], first: number): Promise<void> {
    await trial.cutEach(steps, first);
    await trial.up();
    await trial.untilItWrites();
  }

  for (const [place, step] of creation.entries())
    it(`while it is created, its ${step} is cut by ${today.kind(step, place)}`, () =>
      trial.cutAt(creation.slice(place), today.kind(step, place), today.after(place)));

  it("is whole then, and takes rows from a client from now on all the time", async () => {
    await trial.up();
    await trial.again();
    await trial.loadBallast(ballastMib);
    await trial.write();
  });

  it("grows by a member, though each step is cut", async () => {
    await trial.wantLicense();
    await trial.want({ members: 4 });
    await trial.during("grow 3 to 4, cut", () => cutEach(["enrol", "tune", "join", "rebalance"], 10), { within: 120 });
    await trial.isWell(4, 1);
    await trial.hasBallast(ballastMib);
  });

  it("moves no rows to a member whose volume is full", async () => {
    const [guest, filler] = [trial.cluster.guest("warehouse-3"), "/var/lib/datastore/filler"];
    await guest.look(`fallocate -l $(($(df -k --output=avail /var/lib/datastore | tail -n 1) - 4096))KiB ${filler}`);
    await trial.want({ members: 3, without: ["warehouse-2"] });
    match(await trial.refused(["up", "--yes", "--skip-preview"]), /has room for them.*warehouse-3 needs/);
    await guest.look(`rm ${filler}`);
  });

  it("shrinks by a member, though each step is cut", async () => {
    await trial.during("shrink 4 to 3, cut", () => cutEach(["drain", "leave"], 14), { within: 120 });
    await trial.isWell(3, 1);
    await trial.hasBallast(ballastMib);
  });

  it("restarts its nodes, though a restart is cut", async () => {
    await trial.want({ configuration: { HTTPServerPortOffset: 3011 } });
    await trial.during("a restart, cut", () => cutEach(["restart"], 16), { within: 120 });
    await trial.isWell(3, 1);
  });

  it("gets the next release, though the fetch, the stop and the start are cut", async () => {
    await trial.wantRelease("25.1.0-0");
    await trial.during("24.4 to 25.1, cut", () => cutEach(["fetch", "hold", "start"], 17), { within: 900 });
    match((await trial.column("SELECT version()"))[0]!, /v25\.1\.0-0/);
    await trial.isWell(3, 1);
  });

  it("starts by a decision after all lost power, though that is cut", async () => {
    const outage = async () => {
      await trial.want({ recovery: (await trial.loseAllPower()).recovery });
      await cutEach(["recover"], 20);
    };
    await trial.during("power lost on all, decided, cut", outage, { within: 900 });
    await trial.isWell(3, 1);
    await trial.hasBallast(ballastMib);
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());
});
