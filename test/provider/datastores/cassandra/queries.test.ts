import { deepEqual, rejects } from "node:assert/strict";
import { runNodetoolQuery } from "../../../../provider/datastores/cassandra/queries";
import { CommandFailed } from "../../../../provider/errors";

/** Runs a query on a guest whose shared JVM gives `reply`, and whose `nodetool` command prints `printed`. */
function query(reply: string | Error, printed = "from the command\n") {
  const probe = async (_command: string, _input: string, options?: { keep: boolean }) => {
    if (!options?.keep) return printed;
    if (reply instanceof Error) throw reply;
    return reply;
  };
  return runNodetoolQuery({ probe } as never, "netstats");
}

describe("a nodetool query", () => {
  it("is answered by the shared JVM", async () =>
    deepEqual(await query(`ok ${btoa("Mode: NORMAL\n")}\n`), { output: "Mode: NORMAL\n" }));

  for (const [reason, reply] of Object.entries({
    "cannot reach the server": "failed\n",
    "prints something unexpected": "Error occurred during initialization of VM\n",
    "does not start": new CommandFailed("db-1", "java", 1, "Module jdk.compiler not in boot Layer"),
  }))
    it(`falls back to the command if the shared JVM ${reason}`, async () =>
      deepEqual(await query(reply), { output: "from the command\n", error: undefined }));

  it("separates the output of a failed command from its error", async () =>
    deepEqual(await query("failed\n", "Mode: JOINING\n--- failed: error: null\n"), {
      output: "Mode: JOINING\n",
      error: "error: null\n",
    }));

  it("does not wait a second time for a server that hangs", async () =>
    deepEqual(await query("timeout\n"), { output: "", error: "nodetool got no answer within 50 s" }));

  it("fails if the connection is lost", () =>
    rejects(query(new CommandFailed("db-1", "java", null, "not connected")), /not connected/));
});
