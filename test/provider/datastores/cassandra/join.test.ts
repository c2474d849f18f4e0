import { doesNotMatch, match, rejects } from "node:assert/strict";
import { join } from "../../../../provider/datastores/cassandra/join";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const down = { mode: "", unit: "inactive" };
const failed = { mode: "JOINING_FAILED", unit: "activating", letters: "UJ" };
const normal = { mode: "NORMAL", unit: "active", letters: "UN" };
const step = { do: "join" as const, on: ["db-2"] };

describe("a member of Cassandra that joins", () => {
  it("ends the run once its stream has failed, and is not marked", async () => {
    const { ring, done } = servers(down, { "systemctl start": failed });
    await rejects(
      fast(() => join(ring, member("db-2"), step)),
      /db-2 could not join, because a stream failed.*Run `pulumi up` again/,
    );
    doesNotMatch(done(), /"hasHadData":true/);
  });

  it("is started again after that, fetches all rows, and drops those of the first try", async () => {
    const { ring, done } = servers(failed, { "systemctl stop": down, "systemctl start": normal });
    await fast(() => join(ring, member("db-2"), step));
    match(
      done(),
      /systemctl stop.*reset_bootstrap_progress=true.*systemctl start.*nodetool cleanup.*"hasHadData":true/s,
    );
  });

  it("chooses its tokens for two copies in a ring of two racks, and only there", async () => {
    const toldIn = async (rack: string) => {
      const { ring, done } = servers({ ...failed, rack }, { "systemctl stop": down, "systemctl start": normal });
      await fast(() => join(ring, member("db-2"), step));
      return done();
    };
    match(await toldIn("az2"), /allow_system_properties=true .*_replication_factor=2.*systemctl start/s);
    doesNotMatch(await toldIn("az1"), /_replication_factor=2/);
  });

  it("is repaired before it is marked, if it takes the place of a lost one", async () => {
    const { ring, done } = servers({ ...down, letters: "DN" }, { "systemctl start": normal });
    await fast(() => join(ring, member("db-2"), { ...step, argument: "lost" }));
    match(done(), /replace_address_first_boot=198\.18\.0\.12.*nodetool repair --full.*"hasHadData":true/s);
  });
});
