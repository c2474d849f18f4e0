import { equal, rejects } from "node:assert/strict";
import { startMember } from "../../../../provider/datastores/cassandra/start";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const down = { mode: "", unit: "inactive", letters: "DN" };
const step = { do: "start" as const, on: ["db-2"] };

describe("a starting Cassandra member", () => {
  it("may take ten minutes to replay its commit log", () =>
    fast(async () => {
      const { ring, second } = servers(down, { "systemctl start": { mode: "STARTING", unit: "activating" } });
      setTimeout(() => Object.assign(second, { mode: "NORMAL", unit: "active", letters: "UN" }), 600_000);
      await startMember(ring, member("db-2"), step);
      equal(second.unit, "active");
    }));

  it("fails the run if its server exits", () =>
    fast(async () => {
      const { ring } = servers(down, { "systemctl start": { unit: "failed" } });
      await rejects(startMember(ring, member("db-2"), step), /Cassandra on db-2 exited/);
    }));
});
