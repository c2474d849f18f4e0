import { deepEqual, match } from "node:assert/strict";
import { today } from "../harness/interruptions";
import { MongoDbFixture } from "../harness/mongodb/fixture";

const creation = ["install", "mount", "configure", "bootstrap", "join", "initiate", "start", "add", "verify"];
/** The first of these initiated the replica set, and is its primary unless an interruption has changed that. */
const leaving = ["catalog-1-1", "catalog-1-2"];

describe("a MongoDB cluster on real guests, with each step interrupted", function () {
  const fixture = new MongoDbFixture(this);
  const membersOfShard = async () => (await fixture.servers()).filter((name) => name.startsWith("catalog-1-"));

  /**
   * Interrupts one run in each of these steps, then completes a run. `first` is the first step's index in the suite.
   */
  async function cutEach(steps: string[], first: number): Promise<void> {
    await fixture.cutEach(steps, first);
    await fixture.up();
  }

  for (const [place, step] of creation.entries())
    it(`has its ${step} step interrupted by ${today.kind(step, place)} during creation`, () =>
      fixture.cutAt(creation.slice(place), today.kind(step, place), today.after(place)));

  it("is then healthy, and a client starts to write", async () => {
    await fixture.setConfig({ routers: 2 });
    await fixture.up();
    await fixture.hasShards(["catalog-1"]);
    await fixture.write();
  });

  it("grows by two members, although a join is interrupted", async () => {
    await fixture.setConfig({ membersPerShard: 5 });
    await fixture.during("grow 3 to 5, cut", () => cutEach(["join"], 10), { within: 120 });
    await fixture.assertHealthy();
  });

  it("reverts a shrink after two members have left, although a leave and a clean are interrupted", async () => {
    const thereAndBack = async () => {
      await fixture.setConfig({ membersPerShard: 3, without: leaving });
      await fixture.cutEach(["leave"], 11);
      await fixture.cutAt(["verify"], "kill -9 of the CLI", 0);
      await fixture.setConfig({ membersPerShard: 5, without: [] });
      // After a killed run the preview is an estimate. Only the run sees that the old data must be set aside.
      match((await fixture.previewed()).join("; "), /join catalog-1-1; join catalog-1-2; /);
      await cutEach(["clean"], 18);
    };
    await fixture.during("shrink 5 to 3 taken back, cut", thereAndBack, { within: 120 });
    deepEqual(await fixture.said("catalog-1-3", "rs.conf().members.filter(({ votes }) => votes > 0).length"), "5");
    await fixture.assertHealthy();
  });

  it("shrinks by a router, a running member and a lost member, although the removal is interrupted", async () => {
    const stay = ["catalog-1-3", "catalog-1-4", "catalog-1-5"];
    const shrink = async () => {
      await fixture.lose("catalog-1-2");
      await fixture.setConfig({ membersPerShard: 3, routers: 1, without: leaving, forget: ["catalog-1-2"] });
      await cutEach(["remove"], 19);
    };
    await fixture.during("shrink 5 to 3, one gone, cut", shrink, { within: 120 });
    deepEqual(await membersOfShard(), stay);
    deepEqual((await fixture.outputs<{ endpoints: string[] }>()).endpoints.length, 1);
    await fixture.assertHealthy();
  });

  it("restarts its config servers, although the pause, a restart and the resume are interrupted", async () => {
    await fixture.setConfig({ configuration: JSON.stringify({ config: { "net.maxIncomingConnections": 500 } }) });
    await fixture.during("a setting, cut", () => cutEach(["pause", "restart", "resume"], 12), { within: 120 });
    deepEqual(await fixture.said("catalog-router-1", "sh.getBalancerState()"), "true");
    await fixture.assertHealthy();
  });

  it("changes its password, although the change is interrupted", async () => {
    await fixture.setConfig({ password: "another password" });
    const change = async () => {
      await cutEach(["secure"], 17);
      await fixture.changeOver();
      await fixture.untilItWrites();
    };
    await fixture.during("another password, cut", change, { within: 300 });
    await fixture.assertHealthy();
  });

  it("stops and starts, although both are interrupted", async () => {
    const pause = async () => {
      await fixture.setConfig({ state: "stopped" });
      await cutEach(["hold"], 15);
      await fixture.setConfig({ state: "running" });
      await cutEach(["start"], 16);
      await fixture.untilItWrites();
    };
    await fixture.during("stop and start, cut", pause, { within: 1200 });
    await fixture.assertHealthy();
  });

  it("has lost no acknowledged document", () => fixture.nothingLost());
});
