import { equal, match, rejects } from "node:assert/strict";
import { rebuild, restart } from "../../../../provider/datastores/cassandra/restart";
import { newAuthority } from "../../../../provider/security/certificates";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const well = { mode: "NORMAL", unit: "active", letters: "UN" };
const step = { do: "restart" as const, on: ["db-2"] };

describe("a restart of a Cassandra member", () => {
  it("has clients leave, and all rows written, before the server stops", async () => {
    const { ring, done } = servers(well);
    await fast(() => restart(ring, member("db-2"), step));
    match(done(), /disablebinary.*drain.*systemctl stop.*systemctl start/s);
  });

  it("brings back a silent one that was drained, and spares one that answers again", async () => {
    const drained = servers(
      { ...well, answers: { "ss -Hltn": "" } },
      { "systemctl stop": { unit: "inactive" }, "systemctl start": { unit: "active", answers: {} } },
    );
    drained.ring.authority = await newAuthority("db");
    const recovered = servers(well);
    for (const { ring } of [drained, recovered])
      await fast(() => restart(ring, member("db-2"), { ...step, argument: "silent" }));
    match(drained.done(), /systemctl stop.*systemctl start/s);
    equal(recovered.done(), "");
  });

  it("breaks no stream, nor does a rebuild", async () => {
    const { ring, done } = servers({
      ...well,
      answers: { "nodetool netstats": "Mode: NORMAL\nRepair 5e1f\n    /198.18.0.11\n" },
    });
    for (const act of [restart, rebuild])
      await rejects(
        fast(() => act(ring, member("db-2"), step)),
        /the streams on db-2 to finish.*Repair 5e1f/,
      );
    equal(done(), "");
  });
});
