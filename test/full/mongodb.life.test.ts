import { deepEqual, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { powerCut, powerOn } from "../../devcloud";
import { driverOf, type Access } from "../lives/mongodb/client";
import { MongoDbTrial } from "../lives/mongodb/trial";
import { until } from "../lives/trial";

const mib = 2 ** 20;
/** A GiB in documents of 1 MiB, and one nearly as large as MongoDB allows. */
const ballast = [...Array<number>(1024).fill(mib), 15 * mib];

describe("a MongoDB cluster on real guests", function () {
  const trial = new MongoDbTrial(this);
  const count = (namespace: string, filter = {}) => {
    const [database, collection] = namespace.split(".");
    return trial.asClient((driver) => driver.db(database).collection(collection!).countDocuments(filter));
  };
  const hasBallast = async () => {
    const sizes = [{ $project: { size: { $binarySize: "$filler" } } }, { $sort: { _id: 1 } }];
    const found = await trial.asClient((driver) =>
      driver.db("ballast").collection("things").aggregate(sizes).toArray(),
    );
    deepEqual(
      found.map(({ size }) => size as number),
      ballast,
    );
  };

  it("is created, and lets in its administrator alone", async () => {
    await trial.up();
    await trial.hasShards(["catalog-1"]);
    const access = await trial.outputs<Access>();
    const stranger = driverOf({ ...access, connectionString: access.connectionString.replace(/\/\/.*@/, "//") });
    await rejects(stranger.db("shop").collection("things").findOne(), /requires authentication/).finally(() =>
      stranger.close(),
    );
    await trial.assertHealthy();
    const concern = "db.adminCommand({ getDefaultRWConcern: 1 }).defaultReadConcern.level";
    equal(await trial.said("catalog-router-1", concern), "majority");
    await trial.write();
  });

  it("grows by a shard, which gets chunks", async () => {
    await trial.asClient(async (driver) => {
      await driver.db("admin").command({ shardCollection: "ballast.things", key: { _id: 1 } });
      await driver.db("admin").command({ configureCollectionBalancing: "ballast.things", chunkSize: 64 });
      const things = driver.db("ballast").collection<{ _id: number; filler: Buffer }>("things");
      for (const [_id, size] of ballast.entries()) await things.insertOne({ _id, filler: randomBytes(size) });
    });
    // Else the chunks could not come back within 15 minutes.
    for (const name of ["catalog-1-1", "catalog-1-2", "catalog-1-3"])
      await trial.said(name, "db.adminCommand({ setParameter: 1, orphanCleanupDelaySecs: 5 })");
    await trial.want({ shards: 2 });
    match((await trial.previewed()).join("; "), /initiate catalog-2-1; join catalog-2-2; join catalog-2-3; add /);
    await trial.during("grow 1 to 2 shards", () => trial.up());
    await trial.hasShards(["catalog-1", "catalog-2"]);
    await until("chunks to move", async () => (await count("config.chunks", { shard: "catalog-2" })) > 0, 300);
    await trial.nothingToDo();
  });

  it("keeps that shard while it has a jumbo chunk, which a person then moves", async () => {
    const chunk = await trial.asClient(async (driver) => {
      const { uuid } = (await driver
        .db("config")
        .collection("collections")
        .findOne({ _id: "ballast.things" as never }))!;
      // The balancer marks a chunk this way when it can neither move nor split it.
      const chunks = driver.db("config").collection("chunks");
      return (await chunks.findOneAndUpdate({ uuid, shard: "catalog-2" }, { $set: { jumbo: true } }))!;
    });
    await trial.want({ shards: 1 });
    match(await trial.refused(["up", "--yes", "--skip-preview"]), /catalog-2 has 1 jumbo chunks.*forceJumbo: true/s);
    equal((await trial.servers()).filter((name) => name.startsWith("catalog-2")).length, 3);
    const move = {
      moveRange: "ballast.things",
      min: chunk.min,
      max: chunk.max,
      toShard: "catalog-1",
      forceJumbo: true,
    };
    await until(
      "the chunk to move",
      () => trial.asClient(async (driver) => !!(await driver.db("admin").command(move))),
      300,
    );
  });

  it("shrinks by that shard, with its chunks and a database of its own, though the run is killed", async () => {
    await trial.asClient(async (driver) => {
      await driver.db("admin").command({ enableSharding: "second", primaryShard: "catalog-2" });
      await driver.db("second").collection("things").insertOne({ name: "a lamp" });
    });
    await trial.during("shrink 2 to 1, killed", () => trial.cutAndUp("drain", "kill -9 of the CLI", 20_000));
    await trial.hasShards(["catalog-1"]);
    await hasBallast();
    equal(await count("second.things"), 1);
    ok(!(await trial.servers()).some((name) => name.startsWith("catalog-2")));
    await trial.nothingToDo();
  });

  it("refuses a setting that its servers do not know, and restarts a shard for one that they do", async () => {
    await trial.want({ configuration: JSON.stringify({ shard: { "net.maxConnections": 500 } }) });
    match(await trial.refused(["up", "--yes", "--skip-preview"]), /Unrecognized option: net\.maxConnections/);
    await trial.want({ configuration: JSON.stringify({ shard: { "net.maxIncomingConnections": 500 } }) });
    await trial.during("a setting", () => trial.up());
    const limit = "db.serverStatus().connections.current + db.serverStatus().connections.available";
    equal(await trial.said("catalog-1-1", limit), "500");
    equal(await trial.said("catalog-router-1", "sh.getBalancerState()"), "true");
    await trial.nothingToDo();
  });

  it("gives a member whose server and volume are gone all data again", async () => {
    await trial.during("a lost member", async () => {
      await trial.lose("catalog-1-2");
      match((await trial.previewed()).join("; "), /join catalog-1-2 \(gets all data from the others\)/);
      await trial.up();
    });
    await trial.assertHealthy();
  });

  it("goes on without most of a shard only by a person's decision, though the run is killed", async () => {
    const recover = async () => {
      // Else a write may be on the two lost members alone.
      await powerCut(["catalog-router-1"]);
      await trial.lose("catalog-1-1", "catalog-1-2");
      await powerOn(["catalog-router-1"]);
      const [, from = "", evidence = ""] =
        /recovery: \{ from: "(.*?)", evidence: "(.*?)" \}/.exec(await trial.refused(["preview"])) ?? [];
      equal(from, "catalog-1-3");
      await trial.want({ recovery: { from, evidence } });
      match((await trial.previewed()).join("; "), /^recover catalog-1-3 .*join catalog-1-1 .*join catalog-1-2 /);
      await trial.cutAndUp("recover", "kill -9 of the CLI", 2000);
      await trial.untilItWrites();
    };
    await trial.during("two of three lost, decided, killed", recover, { within: 1200 });
    await trial.assertHealthy();
    await hasBallast();
  });

  it("has all that was acknowledged after all lost power at once, without a run", async () => {
    const outage = async () => {
      await powerCut(trial.cluster.names);
      await powerOn(trial.cluster.names);
      await trial.untilItWrites();
    };
    await trial.during("power lost on all", outage, { within: 600 });
    await hasBallast();
  });

  it("stops, and starts again with a new key where a person has deleted the former", async () => {
    const keyFile = "/etc/datastores/mongodb/keyfile";
    const sumOfKey = () => trial.cluster.guest("catalog-1-1").look(`sha256sum ${keyFile}`);
    const former = await sumOfKey();
    const pause = async () => {
      await trial.again();
      await trial.want({ state: "stopped" });
      await trial.up();
      for (const name of trial.cluster.names) equal(await trial.cluster.guest(name).look("pgrep mongo || true"), "");
      for (const name of trial.cluster.names) await trial.cluster.guest(name).look(`rm ${keyFile}`);
      await trial.want({ state: "running" });
      await trial.up();
      await trial.untilItWrites();
    };
    await trial.during("stop and start", pause, { within: 900 });
    notEqual(await sumOfKey(), former);
    await trial.nothingToDo();
  });

  it("lost no acknowledged document in all that", () => trial.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await trial.destroy(), []));
});
