import { match } from "node:assert/strict";
import { CassandraFixture } from "../harness/cassandra/fixture";
import { endToEnd } from "./scenario";
import { shortenWaits } from "../harness/cassandra/waits";

const members = ["events-1", "events-2", "events-3"];

describe("a Cassandra cluster, end to end", function () {
  const fixture = new CassandraFixture(this);
  before(shortenWaits);

  endToEnd(fixture, {
    members,
    grow: { config: { members: 4 }, preview: /join events-4; .*tidy events-1/, adds: ["events-4"], killAfter: "join" },
    shrink: { config: { members: 3 }, preview: /leave events-4; verify/ },
    lost: "events-2",
    setting: {
      config: { configuration: { concurrent_writes: 24 } },
      preview: /(restart events-\d; ){3}verify/,
      async assertApplied() {
        for (const name of members)
          match(await fixture.runOn(name, "nodetool getconcurrency MutationStage"), /^MutationStage .* 24$/m, name);
      },
    },
  });
});
