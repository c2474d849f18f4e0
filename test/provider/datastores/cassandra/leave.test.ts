import { doesNotMatch, match, rejects } from "node:assert/strict";
import { decommissionAndStop } from "../../../../provider/datastores/cassandra/leave";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const normal = { mode: "NORMAL", unit: "active", letters: "UN" };
const out = { mode: "DECOMMISSIONED", letters: undefined };
const left = ({ ring }: ReturnType<typeof servers>) =>
  fast(() => decommissionAndStop(ring, member("db-2"), { do: "leave", on: ["db-2"] }));

describe("a leaving Cassandra member", () => {
  for (const before of [normal, { ...normal, mode: "DECOMMISSION_FAILED", letters: "UL" }])
    it(`streams all its ranges, even those sent by an earlier attempt, in mode ${before.mode}`, async () => {
      const both = servers(before, { "nodetool decommission": out });
      await left(both);
      match(both.done(), /TRUNCATE system\.transferred_ranges_v2.*nodetool decommission.*"left":true/s);
    });

  it("is neither marked nor stopped if it returns to mode NORMAL", async () => {
    const both = servers(normal);
    await rejects(left(both), /db-2 could not decommission, and still has its data/);
    doesNotMatch(both.done(), /"left":true|systemctl stop/);
  });

  it("is stopped without a decommission if its join had failed", async () => {
    const failed = { mode: "JOINING_FAILED", unit: "activating", letters: "UJ" };
    const both = servers(failed, { "systemctl stop": { unit: "inactive", letters: undefined } });
    await left(both);
    match(both.done(), /"left":true.*systemctl stop/s);
    doesNotMatch(both.done(), /decommission/);
  });
});
