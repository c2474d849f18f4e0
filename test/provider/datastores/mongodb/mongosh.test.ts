import { deepEqual, ok, rejects } from "node:assert/strict";
import { parseShardingState } from "../../../../provider/datastores/mongodb/catalog";
import {
  runReadCommands,
  providerCredentials,
  serverAcceptsLogin,
  runCommand,
} from "../../../../provider/datastores/mongodb/mongosh";

function guestThatPrints(text: string) {
  const commands: string[] = [];
  const answer = async (command: string) => (commands.push(command), text);
  return { guest: { name: "db-1-1", probe: answer, run: answer } as never, commands };
}

describe("mongodb: the shell", () => {
  it("returns the login error as the reply to each command", async () => {
    const errmsg = "MongoNetworkError: connect ECONNREFUSED 127.0.0.1:27018";
    const failed = { ok: 0, errmsg };
    deepEqual(await runReadCommands(guestThatPrints(JSON.stringify([failed])).guest, { ping: 1 }, { hello: 1 }), [
      failed,
      failed,
    ]);
  });

  it("fails on a write concern error, and does not expose the password", async () => {
    const { guest, commands } = guestThatPrints('[{"ok":1,"writeConcernError":{"errmsg":"timed out"}}]\n');
    await rejects(
      runCommand(guest, { createUser: "admin", pwd: "a-secret" }),
      ({ message }: Error) =>
        message.includes("createUser failed on db-1-1: timed out") && !message.includes("a-secret"),
    );
    ok(!commands.join().includes("a-secret"));
  });

  it("does not mistake a missing reply for a wrong password or a cluster without shards", async () => {
    await rejects(serverAcceptsLogin(guestThatPrints("").guest, providerCredentials), /no answer within/);
    const silent = { ok: 0, errmsg: "not now" };
    await rejects(
      async () => parseShardingState([silent, silent, silent]),
      /cannot read the list of shards from the config server: not now/,
    );
  });
});
