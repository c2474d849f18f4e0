import { equal, match } from "node:assert/strict";
import type { MongoClient } from "mongodb";
import { serveMongoDb } from "../../devcloud";
import { memberHasDataVolume } from "../../provider/datastores/mongodb/roles";
import { Client, driverOf } from "../harness/mongodb/client";
import { absent, Cluster } from "./cluster";

/** The component demands three members in each replica set. The steps also work with fewer, which is cheaper. */
const withShards = (...members: string[]) => ["db-router-1", "db-config-1", ...members];
const shard = { "setParameter.orphanCleanupDelaySecs": 1 };

describe("MongoDB's steps on real servers", function () {
  const cluster = new Cluster(this, {
    datastore: "mongodb",
    port: 27017,
    hasVolume: memberHasDataVolume,
    async options() {
      const { source, key } = await serveMongoDb("8.0", console.log);
      return { version: "8.0", packages: { source: `deb ${source}`, key }, configuration: { shard } };
    },
  });

  function access() {
    const { password, endpoints, caCertificate } = cluster.access;
    const connectionString = `mongodb://admin:${encodeURIComponent(password)}@${endpoints[0]}/?tls=true`;
    return { connectionString, caCertificate };
  }

  function asClient<T>(act: (driver: MongoClient) => Promise<T>): Promise<T> {
    const driver = driverOf(access());
    return act(driver).finally(() => driver.close());
  }

  it("creates a cluster", async () => {
    match(await cluster.up(withShards("db-1-1")), /bootstrap db-config-1; .*initiate db-1-1; .*add /);
    const client = await Client.start(access());
    await cluster.write(client, async (ids) => absent(ids, await client.ids()));
  });

  it("adds a shard with two members", async () =>
    match(await cluster.up(withShards("db-1-1", "db-2-1", "db-2-2")), /initiate db-2-1; join db-2-2; add /));

  it("removes the first shard, which has all chunks and the unsharded collection", async () => {
    match(await cluster.up(withShards("db-2-1", "db-2-2")), /drain db-1-1/);
    equal(await asClient((driver) => driver.db("config").collection("shards").countDocuments()), 1);
  });
});
