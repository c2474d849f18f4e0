import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { until } from "../devcloud/cloud";
import { BareMongoDb, optionsForVersion, shortWaits, withShards } from "../harness/mongodb/bare";

describe("draining the shards of a MongoDB cluster, on real guests", function () {
  const cluster = new BareMongoDb(this, "mongodb", "7.0");
  const isMarkedAsRemoved = async (name: string) =>
    JSON.parse(await cluster.runOn(name, "cat /var/lib/datastore/.datastore.json")).left;
  const shards = async () =>
    (await cluster.admin({ listShards: 1 })).shards.map(
      ({ _id, draining }: { _id: string; draining?: true }) => `${_id}${draining ? " drains" : ""}`,
    );

  it("creates two shards with 7.0, of which the first has all data", async () => {
    await cluster.up(withShards("db-1-1"));
    await cluster.startWriting();
    await cluster.up(withShards("db-1-1", "db-2-1"));
  });

  it("refuses to fail the writes to an unsharded collection, before the drain begins", async () => {
    await rejects(
      cluster.up(withShards("db-2-1")),
      /the shard has written\.unsharded, and MongoDB 7\.0 .*"shrink-blocks-writes"/,
    );
    deepEqual(await shards(), ["db-1", "db-2"]);
  });

  it("refuses to remove the last shard of a zone, and leaves it able to restart", async () => {
    await cluster.admin({ addShardToZone: "db-1", zone: "old" });
    await cluster.admin({ updateZoneKeyRange: "zoned.rows", min: { key: 1 }, max: { key: 2 }, zone: "old" });
    await rejects(
      cluster.up(withShards("db-2-1"), { shrinkMayBlockWrites: true }),
      /last shard of a zone.*sh\.addShardToZone/,
    );
    equal(await isMarkedAsRemoved("db-1-1"), false);
    await cluster.admin({ addShardToZone: "db-2", zone: "old" });
  });

  it("removes the shard once the outage is accepted, although its member restarts during the drain", async () => {
    const window = (update: object) =>
      cluster.asClient((driver) =>
        driver
          .db("config")
          .collection("settings")
          .updateOne({ _id: "balancer" as never }, update, { upsert: true }),
      );
    const hour = String((new Date().getUTCHours() + 12) % 24).padStart(2, "0");
    await window({ $set: { activeWindow: { start: `${hour}:00`, stop: `${hour}:01` } } });
    const run = cluster.up(withShards("db-2-1"));
    run.catch(() => undefined);
    await until("the drain to begin", async () => (await shards()).includes("db-1 drains"));
    equal(await isMarkedAsRemoved("db-1-1"), false);
    equal(await cluster.runOn("db-1-1", "systemctl restart mongod; systemctl is-active mongod"), "active");
    await window({ $unset: { activeWindow: "" } });
    match(await run, /drain db-1-1; leave db-1-1/);
    deepEqual(await shards(), ["db-2"]);
    await cluster.asClient((driver) => driver.db("written").createCollection("later"));
  });

  it("upgrades to 8.0 on the same image", async () => {
    const steps = await cluster.up(withShards("db-2-1"), {
      ...(await optionsForVersion("8.0")),
      shrinkMayBlockWrites: undefined,
    });
    match(steps, /shutdown db-config-1; install db-config-1; .*shutdown db-2-1; .*shutdown db-router-1; .*commit /);
    match((await cluster.admin({ buildInfo: 1 })).version, /^8\.0\./);
  });

  it("refuses settings with which a server would not start, in each role", async () => {
    const settings = [
      ["shard", "setParameter.transactionLifetimeLimitSeconds", 0],
      ["config", "systemLog.logRotate", "reopen"],
      ["router", "setParameter.taskExecutorPoolSize", "many"],
    ] as const;
    for (const [role, name, value] of settings) {
      const configuration = { ...shortWaits, [role]: { ...(role !== "router" && shortWaits[role]), [name]: value } };
      await rejects(
        cluster.up(withShards("db-2-1"), { configuration }),
        new RegExp(`server rejects.*reports: \\S.*correct .configuration\\.${role}`),
      );
    }
    ok(!(await cluster.up(withShards("db-2-1"), { configuration: shortWaits })).includes("restart"));
  });

  it("moves views, and time series and capped collections with 8.0, and fails no write", async () => {
    await cluster.asClient(async (driver) => {
      const kinds = driver.db("kinds");
      await (await kinds.createCollection("series", { timeseries: { timeField: "at" } })).insertOne({ at: new Date() });
      await (await kinds.createCollection("capped", { capped: true, size: 100_000 })).insertOne({});
      await kinds.createCollection("view", { viewOn: "capped", pipeline: [] });
    });
    await cluster.up(withShards("db-2-1", "db-3-1"));
    await cluster.admin({ addShardToZone: "db-3", zone: "old" });
    const { failed } = cluster.writes;
    await cluster.up(withShards("db-3-1"));
    equal(cluster.writes.failed, failed, cluster.writes.lastFailure);
    const count = (name: string) => cluster.asClient((driver) => driver.db("kinds").collection(name).countDocuments());
    deepEqual(await Promise.all(["series", "capped", "view"].map(count)), [1, 1, 1]);
  });
});
