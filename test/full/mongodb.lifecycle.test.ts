import { deepEqual, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { powerCut, powerOn } from "../../devcloud";
import { driverOf, type Access } from "../harness/mongodb/client";
import { MongoDbFixture } from "../harness/mongodb/fixture";
import { until } from "../harness/fixture";

const mib = 2 ** 20;
/** A GiB in documents of 1 MiB, and one nearly as large as MongoDB allows. */
const ballast = [...Array<number>(1024).fill(mib), 15 * mib];

describe("a MongoDB cluster on real guests", function () {
  const fixture = new MongoDbFixture(this);
  const count = (namespace: string, filter = {}) => {
    const [database, collection] = namespace.split(".");
    return fixture.asClient((driver) => driver.db(database).collection(collection!).countDocuments(filter));
  };
  const hasBallast = async () => {
    const sizes = [{ $project: { size: { $binarySize: "$filler" } } }, { $sort: { _id: 1 } }];
    const found = await fixture.asClient((driver) =>
      driver.db("ballast").collection("things").aggregate(sizes).toArray(),
    );
    deepEqual(
      found.map(({ size }) => size as number),
      ballast,
    );
  };

  it("is created, and requires authentication", async () => {
    await fixture.up();
    await fixture.hasShards(["catalog-1"]);
    const access = await fixture.outputs<Access>();
    const stranger = driverOf({ ...access, connectionString: access.connectionString.replace(/\/\/.*@/, "//") });
    await rejects(stranger.db("shop").collection("things").findOne(), /requires authentication/).finally(() =>
      stranger.close(),
    );
    await fixture.assertHealthy();
    const concern = "db.adminCommand({ getDefaultRWConcern: 1 }).defaultReadConcern.level";
    equal(await fixture.said("catalog-router-1", concern), "majority");
    await fixture.write();
  });

  it("grows by a shard, which gets chunks", async () => {
    await fixture.asClient(async (driver) => {
      await driver.db("admin").command({ shardCollection: "ballast.things", key: { _id: 1 } });
      await driver.db("admin").command({ configureCollectionBalancing: "ballast.things", chunkSize: 64 });
      const things = driver.db("ballast").collection<{ _id: number; filler: Buffer }>("things");
      for (const [_id, size] of ballast.entries()) await things.insertOne({ _id, filler: randomBytes(size) });
    });
    // Else the chunks could not come back within 15 minutes.
    for (const name of ["catalog-1-1", "catalog-1-2", "catalog-1-3"])
      await fixture.said(name, "db.adminCommand({ setParameter: 1, orphanCleanupDelaySecs: 5 })");
    await fixture.setConfig({ shards: 2 });
    match((await fixture.previewed()).join("; "), /initiate catalog-2-1; join catalog-2-2; join catalog-2-3; add /);
    await fixture.during("grow 1 to 2 shards", () => fixture.up());
    await fixture.hasShards(["catalog-1", "catalog-2"]);
    await until("chunks to move", async () => (await count("config.chunks", { shard: "catalog-2" })) > 0, 300);
    await fixture.nothingToDo();
  });

  it("keeps that shard while it has a jumbo chunk, which a person then moves", async () => {
    const chunk = await fixture.asClient(async (driver) => {
      const { uuid } = (await driver
        .db("config")
        .collection("collections")
        .findOne({ _id: "ballast.things" as never }))!;
      // The balancer marks a chunk this way when it can neither move nor split it.
      const chunks = driver.db("config").collection("chunks");
      return (await chunks.findOneAndUpdate({ uuid, shard: "catalog-2" }, { $set: { jumbo: true } }))!;
    });
    await fixture.setConfig({ shards: 1 });
    match(await fixture.refused(["up", "--yes", "--skip-preview"]), /catalog-2 has 1 jumbo chunks.*forceJumbo: true/s);
    equal((await fixture.servers()).filter((name) => name.startsWith("catalog-2")).length, 3);
    const move = {
      moveRange: "ballast.things",
      min: chunk.min,
      max: chunk.max,
      toShard: "catalog-1",
      forceJumbo: true,
    };
    await until(
      "the chunk to move",
      () => fixture.asClient(async (driver) => !!(await driver.db("admin").command(move))),
      300,
    );
  });

  it("shrinks by that shard, with its chunks and a database of its own, though the run is killed", async () => {
    await fixture.asClient(async (driver) => {
      await driver.db("admin").command({ enableSharding: "second", primaryShard: "catalog-2" });
      await driver.db("second").collection("things").insertOne({ name: "a lamp" });
    });
    await fixture.during("shrink 2 to 1, killed", () => fixture.cutAndUp("drain", "kill -9 of the CLI", 20_000));
    await fixture.hasShards(["catalog-1"]);
    await hasBallast();
    equal(await count("second.things"), 1);
    ok(!(await fixture.servers()).some((name) => name.startsWith("catalog-2")));
    await fixture.nothingToDo();
  });

  it("refuses a setting that its servers do not know, and restarts a shard for one that they do", async () => {
    await fixture.setConfig({ configuration: JSON.stringify({ shard: { "net.maxConnections": 500 } }) });
    match(await fixture.refused(["up", "--yes", "--skip-preview"]), /Unrecognized option: net\.maxConnections/);
    await fixture.setConfig({ configuration: JSON.stringify({ shard: { "net.maxIncomingConnections": 500 } }) });
    await fixture.during("a setting", () => fixture.up());
    const limit = "db.serverStatus().connections.current + db.serverStatus().connections.available";
    equal(await fixture.said("catalog-1-1", limit), "500");
    equal(await fixture.said("catalog-router-1", "sh.getBalancerState()"), "true");
    await fixture.nothingToDo();
  });

  it("resyncs a member whose server and volume are lost", async () => {
    await fixture.during("a lost member", async () => {
      await fixture.lose("catalog-1-2");
      match((await fixture.previewed()).join("; "), /join catalog-1-2 \(resyncs all data from the other members\)/);
      await fixture.up();
    });
    await fixture.assertHealthy();
  });

  it("recovers a shard that lost its majority only with `recovery`, although the run is killed", async () => {
    const recover = async () => {
      // Else a write may be on the two lost members alone.
      await powerCut(["catalog-router-1"]);
      await fixture.lose("catalog-1-1", "catalog-1-2");
      await powerOn(["catalog-router-1"]);
      const [, from = "", evidence = ""] =
        /recovery: \{ from: "(.*?)", evidence: "(.*?)" \}/.exec(await fixture.refused(["preview"])) ?? [];
      equal(from, "catalog-1-3");
      await fixture.setConfig({ recovery: { from, evidence } });
      match((await fixture.previewed()).join("; "), /^recover catalog-1-3 .*join catalog-1-1 .*join catalog-1-2 /);
      await fixture.cutAndUp("recover", "kill -9 of the CLI", 2000);
      await fixture.untilItWrites();
    };
    await fixture.during("two of three lost, decided, killed", recover, { within: 1200 });
    await fixture.assertHealthy();
    await hasBallast();
  });

  it("keeps all acknowledged writes without a run after all members lose power at once", async () => {
    const outage = async () => {
      await powerCut(fixture.cluster.names);
      await powerOn(fixture.cluster.names);
      await fixture.untilItWrites();
    };
    await fixture.during("power lost on all", outage, { within: 600 });
    await hasBallast();
  });

  it("stops, and starts again with a new key file after the previous one was deleted", async () => {
    const keyFile = "/etc/datastores/mongodb/keyfile";
    const sumOfKey = () => fixture.cluster.guest("catalog-1-1").probe(`sha256sum ${keyFile}`);
    const former = await sumOfKey();
    const pause = async () => {
      await fixture.again();
      await fixture.setConfig({ state: "stopped" });
      await fixture.up();
      for (const name of fixture.cluster.names)
        equal(await fixture.cluster.guest(name).probe("pgrep mongo || true"), "");
      for (const name of fixture.cluster.names) await fixture.cluster.guest(name).probe(`rm ${keyFile}`);
      await fixture.setConfig({ state: "running" });
      await fixture.up();
      await fixture.untilItWrites();
    };
    await fixture.during("stop and start", pause, { within: 900 });
    notEqual(await sumOfKey(), former);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged document", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
});
