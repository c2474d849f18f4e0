import { deepEqual, rejects } from "node:assert/strict";
import {
  waitForHealthyRing,
  throwIfServerExited,
  findServingMembers,
} from "../../../../provider/datastores/cassandra/gates";
import { fast } from "../../../support/clock";
import { servers } from "./servers";

describe("a Cassandra server that has exited", () => {
  const guest = (log: string, state = "failed") => ({
    name: "db-1",
    probe: async (command: string) => (command.includes("journalctl") ? log : `ActiveState=${state}`),
  });

  it("is reported with the error from its journal", async () => {
    await throwIfServerExited(guest("", "active") as never);
    await rejects(
      throwIfServerExited(guest("ERROR no disk") as never),
      /Cassandra on db-1 exited: ERROR no disk\. Check/,
    );
  });

  it("is reported with the last lines of its journal if they hold no error", () => {
    const probe = async (command: string) =>
      command.includes("grep -vE") ? "Unrecognized VM option\nCould not create the JVM\n" : guest("").probe(command);
    return rejects(
      throwIfServerExited({ name: "db-1", probe } as never),
      /its journal ends with: Unrecognized VM option \| Could not create the JVM/,
    );
  });

  it("is refused with remedies that delete nothing if it was down for longer than gc_grace_seconds", () =>
    rejects(
      throwIfServerExited(
        guest(
          "There are tables for which gc_grace_seconds is older than the lastly known time. Invalid tables: a.b,a.c",
        ) as never,
      ),
      /cannot start a member that was down for longer than gc_grace_seconds.*\. Seen: .* of a\.b, a\.c\. Way forward: .*`gcGraceExemptions`.*set-aside db-1.*Only if all members went down together, run `sudo rm \/var\/lib\/datastore\/cassandra\/heartbeat`/,
    ));
});

describe("a Cassandra server that lists itself as up and normal", () => {
  it("does not count as serving while it streams the data of a lost member", async () => {
    const { ring } = servers({ mode: "JOINING", unit: "activating", letters: "UN" });
    deepEqual(await findServingMembers(ring), ["db-1"]);
  });

  it("fails the health gate until it listens for clients", async () => {
    const { ring, second } = servers({ mode: "NORMAL", unit: "activating", letters: "UN" });
    const passed = () => fast(async () => waitForHealthyRing(ring, ["db-1", "db-2"], await ring.guest("db-1")));
    await rejects(passed(), /the client port is closed on db-2/);
    second.unit = "active";
    await passed();
  });
});

describe("a Cassandra ring with two schema versions", () => {
  const passed = (...releases: string[]) => {
    const lines = ["a".repeat(36), "b".repeat(36), ...releases].map((each) => `\t${each}: [198.18.0.11]\n`);
    const answers = { "nodetool describecluster": lines.join("") };
    const { ring } = servers({ mode: "NORMAL", unit: "active", letters: "UN", answers });
    return fast(async () => waitForHealthyRing(ring, ["db-1", "db-2"], await ring.guest("db-2")));
  };

  it("passes the health gate only while it runs two major versions", async () => {
    await rejects(passed("5.0.8", "5.0.9"), /the ring has 2 schema versions/);
    await passed("4.1.10", "5.0.9");
  });
});
