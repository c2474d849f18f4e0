import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { powerCut, powerOn } from "../../devcloud";
import { rowsOf } from "../harness/vertica/client";
import { VerticaFixture } from "../harness/vertica/fixture";

const kill = "kill -9 of the CLI";

describe("a cluster of Vertica's stand-in that grows, shrinks and fails, on real guests", function () {
  const fixture = new VerticaFixture(this);

  it("is created although the run is killed, and accepts only its superuser, over TLS", async () => {
    await fixture.cutAndUp("bootstrap", kill, 4000);
    await fixture.again();
    const access = await fixture.access();
    await rejects(rowsOf({ ...access, password: "another one" }, "SELECT 1"), /Invalid username or password/);
    await rejects(rowsOf({ ...access, authorities: undefined }, "SELECT 1"), /Invalid username|reject|Authentication/i);
    const [report = ""] = await fixture.column("SELECT security_config_check('NETWORK')");
    match(report, /Spread encryption is enabled[^]*TLS on the data channel is enabled/);
    equal(
      await fixture.cluster.guest("warehouse-2").probe("grep -c datastores /root/.ssh/authorized_keys || true"),
      "0\n",
    );
    await fixture.write();
  });

  it("grows to five with a licence, and to a K-safety of 2, though the run is killed", async () => {
    const license = readFileSync(await fixture.wantLicense(), "utf8");
    await fixture.setConfig({ members: 5 });
    match((await fixture.previewed()).join("; "), /join warehouse-4; join warehouse-5; .*rebalance .*from 1 to 2/);
    await fixture.during("grow 3 to 5, killed", () => fixture.cutAndUp("join", kill, 3000));
    await fixture.isWell(5, 2);
    const { stdout: state } = await fixture.stack.pulumi(["stack", "export"]);
    ok(!state.includes(JSON.stringify(license).slice(1, -1)), "the state has the licence in plain text");
  });

  it("shrinks to three without its first member, though the run is killed", async () => {
    await fixture.setConfig({ members: 3, without: ["warehouse-1"] });
    match((await fixture.previewed()).join("; "), /from 2 to 1.*drain .*leave warehouse-5; leave warehouse-1/);
    await fixture.during("shrink 5 to 3, killed", () => fixture.cutAndUp("leave", kill, 8000));
    await fixture.isWell(3, 1);
    const keys = await fixture.cluster.guest("warehouse-2").probe("wc -l </home/dbadmin/.ssh/authorized_keys");
    equal(keys, "3\n");
  });

  it("restores the rows of a member whose server and volume are lost", async () => {
    await fixture.during("a lost member", async () => {
      await fixture.lose("warehouse-2");
      match((await fixture.previewed()).join("; "), /join warehouse-2 \(recovers all rows from its buddies\)/);
      await fixture.up();
    });
    await fixture.isWell(3, 1);
  });

  it("recovers a member after a power loss, without a run", async () => {
    await fixture.during("power lost on one", async () => {
      await powerCut(["warehouse-3"]);
      await fixture.untilItWrites();
      await powerOn(["warehouse-3"]);
    });
  });

  it("starts from its last good epoch after a total power loss only with a matching `recovery`", async () => {
    const outage = async () => {
      const { said, recovery } = await fixture.loseAllPower();
      match(said, /last good epoch of .* is \d+, which ended at \d{4}-/);
      await fixture.setConfig({ recovery: { ...recovery, evidence: "000000000000" } });
      match(
        await fixture.refused(["up", "--yes", "--skip-preview"]),
        /The `recovery` argument that approves the rollback is missing or out of date/,
      );
      await fixture.setConfig({ recovery });
      await fixture.up();
      await fixture.untilItWrites();
    };
    await fixture.during("power lost on all, decided", outage, { within: 900 });
    await fixture.isWell(3, 1);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroy(), []));
});
