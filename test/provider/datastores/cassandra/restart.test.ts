import { equal, match, rejects } from "node:assert/strict";
import { rebuildMemberServer, restartMember } from "../../../../provider/datastores/cassandra/restart";
import { newAuthority } from "../../../../provider/security/certificates";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const well = { mode: "NORMAL", unit: "active", letters: "UN" };
const step = { do: "restart" as const, on: ["db-2"] };

describe("a restart of a Cassandra member", () => {
  it("disconnects clients and drains the member before it stops the server", async () => {
    const { ring, done } = servers(well);
    await fast(() => restartMember(ring, member("db-2"), step));
    match(done(), /disablebinary.*drain.*systemctl stop.*systemctl start/s);
  });

  it("restarts a drained, unresponsive member, and skips one that responds again", async () => {
    const drained = servers(
      { ...well, answers: { "ss -Hltn": "" } },
      { "systemctl stop": { unit: "inactive" }, "systemctl start": { unit: "active", answers: {} } },
    );
    drained.ring.authority = await newAuthority("db");
    const recovered = servers(well);
    for (const { ring } of [drained, recovered])
      await fast(() => restartMember(ring, member("db-2"), { ...step, argument: "silent" }));
    match(drained.done(), /systemctl stop.*systemctl start/s);
    equal(recovered.done(), "");
  });

  it("does not interrupt a stream, and neither does a rebuild", async () => {
    const { ring, done } = servers({
      ...well,
      answers: { "nodetool netstats": "Mode: NORMAL\nRepair 5e1f\n    /198.18.0.11\n" },
    });
    for (const act of [restartMember, rebuildMemberServer])
      await rejects(
        fast(() => act(ring, member("db-2"), step)),
        /the streams on db-2 to finish.*Repair 5e1f/,
      );
    equal(done(), "");
  });
});
