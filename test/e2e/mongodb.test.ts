import { equal } from "node:assert/strict";
import { MongoDbFixture } from "../harness/mongodb/fixture";
import { endToEnd } from "./scenario";

const setOf = (name: string) => [1, 2, 3].map((number) => `catalog-${name}-${number}`);
/** By default a chunk cannot return to its previous shard for 15 minutes. */
const shard = { "setParameter.orphanCleanupDelaySecs": 1 };

describe("a MongoDB cluster, end to end", function () {
  const fixture = new MongoDbFixture(this);
  before(() => fixture.setConfig({ configuration: JSON.stringify({ shard }) }));

  endToEnd(fixture, {
    members: [...setOf("config"), ...setOf("1"), "catalog-router-1"],
    grow: {
      config: { shards: 2 },
      preview: /initiate catalog-2-1; join catalog-2-2; join catalog-2-3; add /,
      adds: setOf("2"),
      killAfter: "join",
    },
    // The balancer leaves so small a collection where it is, and the shrink must have data to move.
    async afterGrow() {
      const move = { moveChunk: "written.sharded", find: { _id: 2 }, to: "catalog-2" };
      await fixture.asClient((driver) => driver.db("admin").command(move));
    },
    shrink: { config: { shards: 1 }, preview: /drain catalog-2-/ },
    lost: "catalog-1-1",
    setting: {
      config: { configuration: JSON.stringify({ shard: { ...shard, "net.maxIncomingConnections": 500 } }) },
      preview: /(restart catalog-1-\d[^;]*; ){3}resume/,
      async assertApplied() {
        const limit = "db.serverCmdLineOpts().parsed.net.maxIncomingConnections";
        for (const name of setOf("1")) equal(await fixture.said(name, limit), "500", name);
      },
    },
  });
});
