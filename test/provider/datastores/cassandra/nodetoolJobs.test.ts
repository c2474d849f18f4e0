import { deepEqual, match, rejects, throws } from "node:assert/strict";
import { cqlshCredentials } from "../../../../provider/datastores/cassandra/cql";
import { decommissionAndStop } from "../../../../provider/datastores/cassandra/leave";
import { runNodetoolJob } from "../../../../provider/datastores/cassandra/nodetoolJobs";

const ring = ["1", "2"]
  .map((n) => `UN  192.0.2.${n}  1 KiB  16  50%  00000000-0000-0000-0000-00000000000${n}  az${n}`)
  .join("\n");

describe("a Cassandra member", () => {
  it("is not removed if another member cannot report whether it owns data", async () => {
    const done: string[] = [];
    let asked = 0;
    const guest = (name: string) => ({
      name,
      log: () => undefined,
      // db-1 responds to the first query only.
      probe: async (command: string) =>
        !command.includes("nodetool status") || (name === "db-1" && asked++ > 0) ? "" : ring,
      run: async (command: string) => void done.push(command),
      write: async (path: string) => void done.push(path),
    });
    const members = [1, 2].map((n) => ({ name: `db-${n}`, address: `192.0.2.${n}`, server: "", volume: "" }));
    const cluster = {
      spec: { members: members.slice(0, 1) },
      leaving: members.slice(1),
      guest: async (n: string) => guest(n),
    };
    await rejects(
      decommissionAndStop(cluster as never, members[1]!, { do: "leave", on: ["db-2"] }),
      /whether db-2 owns data, because nodetool does not respond on db-1/,
    );
    deepEqual(done, []);
  });

  it("waits for a job from an earlier run, then for its own job, even while that is still queued", async () => {
    const states = ["active", "inactive", "run", "inactive\nJob=7", "activating", "inactive", "inactive"];
    const guest = {
      name: "db-1",
      log: () => undefined,
      probe: async () => `ActiveState=${states.shift()}`,
      run: async (command: string) => {
        deepEqual(states.shift(), "run");
        match(command, /systemd-run .* nodetool repair --full/);
      },
    };
    await runNodetoolJob(guest as never, "complete a full repair", ["repair", "--full"]);
    deepEqual(states, []);
  }).timeout(20_000);

  it("rejects a password that cqlsh would misread, without printing it", () => {
    for (const password of ["secret\n---\nDROP", " secret", "secret "])
      throws(
        () => cqlshCredentials({ name: "admin", password }),
        ({ message }: Error) => message.startsWith("`password` must be a single line") && !message.includes("secret"),
      );
  });
});
