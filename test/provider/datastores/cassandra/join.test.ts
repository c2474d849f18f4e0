import { doesNotMatch, match, rejects } from "node:assert/strict";
import { joinRing } from "../../../../provider/datastores/cassandra/join";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const down = { mode: "", unit: "inactive" };
const failed = { mode: "JOINING_FAILED", unit: "activating", letters: "UJ" };
const normal = { mode: "NORMAL", unit: "active", letters: "UN" };
const step = { do: "join" as const, on: ["db-2"] };

describe("a joining Cassandra member", () => {
  it("fails the run and is not marked if its stream fails", async () => {
    const { ring, done } = servers(down, { "systemctl start": failed });
    await rejects(
      fast(() => joinRing(ring, member("db-2"), step)),
      /db-2 could not join, because a stream failed.*Run `pulumi up` again/,
    );
    doesNotMatch(done(), /"hasHadData":true/);
  });

  it("is restarted after a failed join, streams all data again, and cleans up the first attempt", async () => {
    const { ring, done } = servers(failed, { "systemctl stop": down, "systemctl start": normal });
    await fast(() => joinRing(ring, member("db-2"), step));
    match(
      done(),
      /systemctl stop.*reset_bootstrap_progress=true.*systemctl start.*nodetool cleanup.*"hasHadData":true/s,
    );
  });

  it("is not started while the other members may still ignore its last attempt", async () => {
    const { ring, done } = servers({ ...down, answers: { InactiveEnterTimestampMonotonic: "40" } });
    await rejects(
      fast(() => joinRing(ring, member("db-2"), step)),
      /to forget the last attempt of db-2 to join; last seen: 60 s remain/,
    );
    doesNotMatch(done(), /systemctl start/);
  });

  it("allocates tokens for replication factor 2 only in a ring with two racks", async () => {
    const toldIn = async (rack: string) => {
      const { ring, done } = servers({ ...failed, rack }, { "systemctl stop": down, "systemctl start": normal });
      await fast(() => joinRing(ring, member("db-2"), step));
      return done();
    };
    match(await toldIn("az2"), /allow_system_properties=true .*_replication_factor=2.*systemctl start/s);
    doesNotMatch(await toldIn("az1"), /_replication_factor=2/);
  });

  it("is repaired before it is marked if it replaces a lost member", async () => {
    const { ring, done } = servers({ ...down, letters: "DN" }, { "systemctl start": normal });
    await fast(() => joinRing(ring, member("db-2"), { ...step, argument: "lost" }));
    match(done(), /replace_address_first_boot=198\.18\.0\.12.*nodetool repair --full.*"hasHadData":true/s);
  });
});
