import { deepEqual, doesNotMatch, equal, match, rejects } from "node:assert/strict";
import { until } from "../devcloud/cloud";
import { BareMongoDb, optionsForVersion } from "../harness/mongodb/bare";

const members = ["db-rs-1", "db-rs-2", "db-rs-3"];
const configFile = "/etc/datastores/mongodb/server.conf";

describe("faults of a MongoDB replica set, on real guests", function () {
  const cluster = new BareMongoDb(this, "mongodb-replica-set", "7.0");
  const small = { "replication.oplogSizeMB": 20, "storage.syncPeriodSecs": 1 };
  const onAll = (command: string) => Promise.all(members.map((name) => cluster.runOn(name, command)));
  const secondary = async () => {
    const { primary } = await cluster.admin({ hello: 1 });
    return members.findLast((_, index) => cluster.access.endpoints[index] !== primary)!;
  };

  it("is created with 7.0 and a small oplog, and reads and writes with majority by default", async () => {
    match(await cluster.up(members, { configuration: small }), /bootstrap db-rs-1; join db-rs-2; join db-rs-3/);
    equal((await cluster.admin({ getDefaultRWConcern: 1 })).defaultReadConcern.level, "majority");
    await cluster.startWriting();
  });

  it("resyncs a member that has fallen off the oplog, and keeps its old data", async () => {
    const stale = await secondary();
    await cluster.runOn(stale, "systemctl stop mongod");
    const stoppedAt = Date.now() / 1000;
    await until("the oplog to wrap", () =>
      cluster.asClient(async (driver) => {
        await driver
          .db("bulk")
          .collection("rows")
          .insertMany(Array.from({ length: 10 }, () => ({ filler: "x".repeat(1_000_000) })));
        const first = await driver
          .db("local")
          .collection("oplog.rs")
          .findOne({}, { readConcern: { level: "local" } });
        return first!.ts.t > stoppedAt + 3;
      }),
    );
    await cluster.refresh();
    match(await cluster.up(members), new RegExp(`start ${stale}; .*reset ${stale}; join ${stale}`));
    match(await cluster.runOn(stale, "ls /var/lib/datastore/mongodb.left-*"), /WiredTiger/);
  });

  it("resizes the oplog without a restart", async () => {
    await rejects(
      cluster.up(members, { configuration: { ...small, "replication.oplogSizeMB": 50 } }),
      /less than 990 MiB/,
    );
    doesNotMatch(
      await cluster.up(members, { configuration: { ...small, "replication.oplogSizeMB": 1000 } }),
      /restart/,
    );
    const stats = await cluster.asClient((driver) => driver.db("local").command({ collStats: "oplog.rs" }));
    equal(Number(stats.maxSize), 1000 * 2 ** 20);
    equal(await cluster.up(members), "");
  });

  it("restores the settings of a member that does not start, and has written them to no other", async () => {
    const working = { ...small, "replication.oplogSizeMB": 1000 };
    // Only the storage engine reads this setting, so the trial start accepts it.
    const configuration = { ...working, "storage.wiredTiger.engineConfig.configString": "nonsense=1" };
    await rejects(
      cluster.up(members, { configuration }),
      /has exited: .*previous settings were restored, and db-rs-\d is running with them again/s,
    );
    deepEqual(
      await onAll(`grep -c nonsense ${configFile} || true; systemctl is-active mongod`),
      members.map(() => "0\nactive"),
    );
    doesNotMatch(await cluster.up(members, { configuration: working }), /restart/);
  });

  it("resyncs a member whose data were set aside, which is refused while it runs", async () => {
    const name = await secondary();
    await rejects(cluster.setAside(name), /while its database is running.*systemctl stop mongod/);
    await cluster.runOn(name, "systemctl stop mongod");
    await cluster.setAside(name);
    match(await cluster.up(members), new RegExp(`join ${name}`));
  });

  it("stops no member for a version that its source does not offer", async () => {
    await rejects(cluster.up(members, { version: "8.0" }), /is offered MongoDB 7\.0\.\d+.*but 8\.0 is required/);
    deepEqual(await onAll("systemctl is-active mongod"), ["active", "active", "active"]);
  });

  it("upgrades to 8.0 on the same image", async () => {
    match(
      await cluster.up(members, await optionsForVersion("8.0")),
      /(shutdown db-rs-\d; install .*){3}commit db-rs-1/,
    );
    // A query on a connection from before the stop must not wait for its timeout of a minute.
    doesNotMatch(cluster.log, /start db-rs-\d: done in ([5-9]\d|\d{3})\./);
    const { featureCompatibilityVersion } = await cluster.admin({ getParameter: 1, featureCompatibilityVersion: 1 });
    deepEqual(featureCompatibilityVersion, { version: "8.0" });
  });
});
