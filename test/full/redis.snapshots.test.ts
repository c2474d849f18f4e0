import { deepEqual, equal, notEqual } from "node:assert/strict";
import { powerCut, powerOn } from "../../devcloud";
import { named, RedisFixture } from "../harness/redis/fixture";
import { until } from "../harness/fixture";

const six = named(3, 1);

/** With an empty `save` setting, servers write no snapshots by themselves, so only the steps put data on disk. */
describe("a Redis cluster that keeps snapshots, on real guests", function () {
  const fixture = new RedisFixture(this);
  const snapshots = () =>
    Promise.all(six.map((name) => fixture.cluster.guest(name).probe("stat -c %Y /var/lib/datastore/redis/dump.rdb")));

  it("is created, and recovers by itself when all members lose power before a snapshot is due", async () => {
    await fixture.setConfig({ persistence: "snapshots", configuration: { save: "" } });
    await fixture.up();
    await fixture.whole(six);
    equal((await snapshots()).length, six.length);
    const primaries = await fixture.primaries();
    await powerCut(six);
    await powerOn(six);
    await fixture.again();
    await fixture.whole(six);
    deepEqual(await fixture.primaries(), primaries);
    await fixture.refresh();
    await fixture.nothingToDo();
  });

  it("keeps the data that is only in memory during a rolling restart", async () => {
    await fixture.write();
    await fixture.fill(20_000);
    const before = await fixture.starts();
    await fixture.setConfig({ restartTrigger: "1" });
    await fixture.during("rolling restart", () => fixture.up());
    await fixture.whole(six);
    const now = await fixture.starts();
    deepEqual(
      six.filter((name) => now[name] === before[name]),
      [],
    );
    await fixture.nothingToDo();
  });

  it("keeps what came since the last snapshot when a primary's server is killed: a replica takes over before it comes back", async () => {
    await fixture.fillWithBlobs(1000, 1000);
    const before = await fixture.primaries();
    const killed = before["1"]!;
    // Its replica may lack the writes of the last moment.
    await fixture.during(
      "kill -9 of a primary's server",
      async () => {
        await fixture.cluster.guest(killed).probe("systemctl kill -s KILL redis-server");
        await until("its replica to take over", async () => (await fixture.primariesBut(killed))["1"] !== undefined);
      },
      { patience: 3, mayLose: 1, within: 60 },
    );
    await fixture.whole(six);
    notEqual((await fixture.primaries())["1"], killed);
    equal(await fixture.countBlobs(1000, 1000), 1000);
    await fixture.refresh();
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
