import { equal } from "node:assert/strict";
import { MongoDbFixture } from "../harness/mongodb/fixture";
import { endToEnd } from "./scenario";

const named = (...numbers: number[]) => numbers.map((number) => `catalog-rs-${number}`);

describe("a MongoDB replica set, end to end", function () {
  const fixture = new MongoDbFixture(this, "8.0", "replica-set");

  endToEnd(fixture, {
    members: named(1, 2, 3),
    grow: {
      config: { members: 5 },
      preview: /join catalog-rs-4; join catalog-rs-5/,
      adds: named(4, 5),
      killAfter: "join",
    },
    shrink: { config: { members: 3 }, preview: /(leave catalog-rs-[45]; ){2}verify/ },
    lost: "catalog-rs-1",
    setting: {
      config: { configuration: JSON.stringify({ "net.maxIncomingConnections": 500 }) },
      preview: /(restart catalog-rs-\d[^;]*; ){3}verify/,
      async assertApplied() {
        const limit = "db.serverCmdLineOpts().parsed.net.maxIncomingConnections";
        for (const name of named(1, 2, 3)) equal(await fixture.said(name, limit), "500", name);
      },
    },
  });
});
