import { deepEqual, ok } from "node:assert/strict";
import { defaultUserAclRules } from "../../../../provider/datastores/redis/settings/configuration";
import { type Options } from "../../../../provider/datastores/redis/options";
import { canHaveLab, Lab, type Build } from "./lab";

const member = "db-1-1";
const usual = [
  "KEYS *",
  "SORT k",
  "SORT_RO k",
  "ROLE",
  "LASTSAVE",
  "INFO",
  "CLIENT LIST",
  "SLOWLOG GET",
  "SLOWLOG LEN",
  "LATENCY LATEST",
  "SCRIPT FLUSH",
  "CLUSTER SLOTS",
  "CLUSTER REPLICAS x",
  "GET k",
];
const harmful = [
  "CONFIG GET masterauth",
  "CONFIG SET maxmemory 1",
  "CLUSTER RESET",
  "CLUSTER FORGET x",
  "CLUSTER FAILOVER",
  "SHUTDOWN",
  "DEBUG SLEEP 1",
  "MONITOR",
  "ACL LIST",
  "ACL GETUSER x",
  "CLIENT KILL x",
  "CLIENT PAUSE 1",
  "REPLICAOF a 1",
  "PSYNC a 1",
  "SAVE",
  "BGREWRITEAOF",
  "MODULE LIST",
  "MIGRATE a 1 k 0 1",
];
const extra = ["FLUSHDB", "FLUSHALL", "RESTORE k 0 x"];

for (const build of ["redis 7.0", "redis 8.0", "valkey 8.1"] as const satisfies Build[])
  describe(`the client permissions on ${build}`, function () {
    this.timeout(120_000);
    let lab: Lab;
    before(async function () {
      if (!canHaveLab()) this.skip();
      lab = await Lab.servers({ members: [member], build });
    });
    after(() => lab?.end());

    /** Returns the commands that a client may run with these `clientCommands`. */
    async function allowed(commands: string[], clientCommands?: Options["clientCommands"]): Promise<string[]> {
      await lab.ask(
        member,
        "ACL",
        "SETUSER",
        "default",
        ...defaultUserAclRules(["not-a-secret"], { clientCommands }).split(" "),
      );
      const answers = await Promise.all(
        commands.map(
          async (command) =>
            [command, await lab.ask(member, "ACL", "DRYRUN", "default", ...command.split(" "))] as const,
        ),
      );
      for (const [command, answer] of answers)
        ok(answer === "OK" || String(answer).includes("has no permissions"), `${command}: ${String(answer)}`);
      return answers.filter(([, answer]) => answer === "OK").map(([command]) => command);
    }

    it("allow key and status commands, and nothing that harms the cluster", async () => {
      deepEqual(await allowed([...usual, ...harmful, ...extra]), usual);
    });

    it("can be extended and restricted", async () => {
      deepEqual(
        await allowed([...usual, ...harmful, ...extra], {
          allow: ["flushdb", "flushall", "restore"],
          refuse: ["keys", "script|flush", "@sortedset"],
        }),
        [...usual, ...extra].filter((command) => !["KEYS *", "SCRIPT FLUSH", "SORT k", "SORT_RO k"].includes(command)),
      );
    });
  });
