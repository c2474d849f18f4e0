import { equal, match } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";
import { endToEnd } from "./scenario";

const members = named(3, 1);
const keys = 60_000;

describe("a Redis cluster, end to end", function () {
  const fixture = new RedisFixture(this);

  endToEnd(fixture, {
    members,
    grow: {
      config: { shards: 4 },
      preview: /join sessions-4-2; (move \S+ to sessions-4-1 \(\d+ slots\); ){3}verify/,
      adds: ["sessions-4-1", "sessions-4-2"],
      killAfter: "move",
    },
    afterGrow: () => fixture.fill(keys),
    shrink: { config: { shards: 3 }, preview: /move sessions-4-1 .*leave sessions-4-2; leave sessions-4-1/ },
    // A replica. Replication is asynchronous, so Redis itself may lose the last writes of a lost primary.
    lost: "sessions-2-2",
    setting: {
      config: { configuration: { "io-threads": "2" } },
      preview: /restart \S+; promote .*restart /,
      async assertApplied() {
        for (const name of members)
          match(await fixture.runOn(name, "cat /proc/$(pgrep -ox redis-server)/task/*/comm"), /^io_thd_1$/m, name);
        equal(await fixture.countFilled(keys), keys);
      },
    },
  });
});
