import { rejects } from "node:assert/strict";
import { waitForAllNodesUp } from "../../../../provider/datastores/vertica/gates";
import { CommandFailed } from "../../../../provider/errors";
import { fast } from "../../../support/clock";
import { cluster, member } from "../../../support/cluster";

const names = ["db-1", "db-2", "db-3"];
const rows = names.map((name) => `nodes\t${member(name).address}\t${name}\tUP\tf\n`).join("");

/** Waits for three nodes, of which the last fails each query with this exit code. */
function gateWith(code: number | null): Promise<void> {
  const guest = async (name: string) => ({
    name,
    log: () => undefined,
    probe: (command: string) =>
      name === "db-3" ? Promise.reject(new CommandFailed(name, command, code, "no")) : Promise.resolve(rows),
  });
  return fast(() => waitForAllNodesUp(cluster(names, {}, guest as never) as never));
}

describe("vertica: the wait for all nodes", () => {
  it("continues while a node rejects connections", () => rejects(gateWith(2), { name: "TimedOut" }));

  it("fails immediately when the connection to a member is lost", () =>
    rejects(gateWith(null), { name: "CommandFailed", message: /connection was lost/ }));
});
