import { deepEqual, equal } from "node:assert/strict";
import { replicationLimitsForMemory } from "../../../../provider/datastores/redis/settings/limits";

const gib = 2 ** 30;
const of = (memory: number, configuration = {}) => replicationLimitsForMemory(String(memory), { configuration });

describe("the limits of a Redis server", () => {
  it("scale with the host's memory, and are never below the server's defaults", () => {
    deepEqual(of(64 * gib), {
      "client-output-buffer-limit": `replica ${8 * 2 ** 20}kb 0 0`,
      "repl-backlog-size": `${256 * 1024}kb`,
      "repl-timeout": "128",
      "lazyfree-lazy-user-flush": "yes",
    });
    deepEqual(of(gib), {
      "client-output-buffer-limit": `replica ${256 * 1024}kb 0 0`,
      "repl-backlog-size": `${10 * 1024}kb`,
      "repl-timeout": "60",
      "lazyfree-lazy-user-flush": "yes",
    });
  });

  it("yield to the user's settings under any alias", () => {
    deepEqual(
      Object.keys(
        of(gib, { "Repl-Timeout": 90, "repl-backlog-size": "64mb", "client-output-buffer-limit": "slave 4gb 4gb 0" }),
      ),
      ["lazyfree-lazy-user-flush"],
    );
    equal("client-output-buffer-limit" in of(gib, { "client-output-buffer-limit": "normal 0 0 0" }), true);
  });
});
