import { match, rejects } from "node:assert/strict";
import { Client } from "../harness/redis/client";
import { Cluster } from "./cluster";

const primaries = ["db-1-1", "db-2-1", "db-3-1"];

describe("Redis's steps on real servers", function () {
  const cluster = new Cluster(this, {
    datastore: "redis",
    port: 6379,
    options: async () => ({ vendor: "redis", maxMemory: "256mb" }),
  });

  it("creates a cluster", async () => {
    match(await cluster.up(primaries), /bootstrap /);
    const client = new Client(cluster.access);
    await cluster.write(client, (ids) => client.missing(ids));
  });

  it("refuses to set the data of a running member aside", () =>
    rejects(cluster.setAside("db-1-1"), /while its database is running/));

  it("adds a shard and a replica", async () =>
    match(await cluster.up([...primaries, "db-1-2", "db-4-1"]), /join db-1-2 db-4-1; move /));

  it("removes that shard and the replica's primary", async () => {
    const steps = await cluster.up(["db-1-2", "db-2-1", "db-3-1"]);
    match(steps, /move db-4-1.*leave db-4-1/);
    match(steps, /promote db-1-2.*leave db-1-1/);
  });
});
