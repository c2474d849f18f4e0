import { equal, match, ok, rejects } from "node:assert/strict";
import { BareMongoDb, withShards } from "../harness/mongodb/bare";

describe("MongoDB's steps on real servers", function () {
  const cluster = new BareMongoDb(this, "mongodb", "8.0");
  const shrunk = withShards("db-2-1", "db-2-2");
  const shards = () => cluster.asClient((driver) => driver.db("config").collection("shards").find().toArray());
  const setBalancing = (noBalance: boolean) =>
    cluster.asClient((driver) =>
      driver
        .db("config")
        .collection<{ _id: string }>("collections")
        .updateOne({ _id: "written.sharded" }, { $set: { noBalance } }),
    );

  it("creates a cluster", async () => {
    match(await cluster.up(withShards("db-1-1")), /bootstrap db-config-1; .*initiate db-1-1; .*add /);
    await cluster.startWriting();
  });

  it("adds a shard with two members", async () =>
    match(await cluster.up(withShards("db-1-1", "db-2-1", "db-2-2")), /initiate db-2-1; join db-2-2; add /));

  it("refuses to drain a shard with chunks of a collection whose balancing is disabled", async () => {
    await setBalancing(true);
    await rejects(cluster.up(shrunk), /db-1 has chunks of written\.sharded.*sh\.enableBalancing\("written\.sharded"\)/);
    ok((await shards()).every(({ draining }) => !draining));
    await setBalancing(false);
  });

  it("removes the first shard, which has all chunks and 30 MB of unsharded data, and fails no write", async () => {
    const filler = Array.from({ length: 3000 }, (_, index) => ({ _id: -1 - index, filler: "x".repeat(10_000) }));
    await cluster.asClient((driver) =>
      driver.db("written").collection<{ _id: number }>("unsharded").insertMany(filler),
    );
    const before = cluster.writes;
    match(await cluster.up(shrunk), /drain db-1-1/);
    const { failed, acknowledged, lastFailure } = cluster.writes;
    console.log(`        ${acknowledged - before.acknowledged} writes acknowledged, ${failed - before.failed} failed`);
    equal(failed, before.failed, lastFailure);
    equal((await shards()).length, 1);
  });
});
