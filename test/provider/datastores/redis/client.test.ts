import { deepEqual, rejects } from "node:assert/strict";
import { runCliCommand } from "../../../../provider/datastores/redis/cluster/client";
import { guests, idOf } from "./servers";

describe("a Redis command from the CLI", () => {
  it("prints a string reply unchanged and any other reply as JSON, and throws on an error reply", async () => {
    const { redis } = guests(["db-1-1", "db-2-1", "db-3-1"]);
    const asked = async (...words: string[]) => runCliCommand(redis, await redis.guest("db-2-1"), words);
    deepEqual(
      [
        await asked("CLUSTER", "MYID"),
        await asked("DBSIZE"),
        (await asked("ACL", "GETUSER", "default")).split("\n").slice(0, 5),
      ],
      [idOf("db-2-1"), "0", ["[", '  "flags",', "  [", '    "on",', '    "sanitize-payload"']],
    );
    await rejects(asked("CLUSTER", "FAILOVER"), {
      message: "CLUSTER FAILOVER on db-2-1: ERR You should send CLUSTER FAILOVER to a replica",
    });
  });
});
