import { deepEqual, match } from "node:assert/strict";
import { VerticaFixture } from "../harness/vertica/fixture";

const kill = "kill -9 of the CLI";

describe("one node of Vertica's stand-in, with a K-safety of 0, on real guests", function () {
  const fixture = new VerticaFixture(this);

  it("is created only once `allowUnsafe` accepts the risk", async () => {
    await fixture.setConfig({ members: 1 });
    match(await fixture.refused(["preview"]), /allowUnsafe: \["under-three-members"\]/);
    await fixture.setConfig({ allowUnsafe: ["under-three-members"] });
    await fixture.up();
    await fixture.again();
    await fixture.write();
  });

  it("gets a parameter and a flavor in an outage that the preview announces, though the run is killed", async () => {
    await fixture.setConfig({ configuration: { HTTPServerPortOffset: 3011 }, flavor: "m1.medium" });
    match((await fixture.previewed()).join("; "), /outage: the database is down until all nodes have restarted/);
    const change = async () => {
      await fixture.cutAndUp("resize", kill, 3000);
      await fixture.untilItWrites();
    };
    await fixture.during("K-safety 0: another flavor, killed", change, { within: 600 });
    const port = "SELECT current_value FROM configuration_parameters WHERE parameter_name = 'HTTPServerPortOffset'";
    deepEqual(await fixture.column(port), ["3011"]);
    await fixture.isWell(1, 0);
  });

  it("grows to three and to a K-safety of 1, though the run is killed while rows are copied", async () => {
    await fixture.loadBallast(2);
    await fixture.setConfig({ members: 3 });
    await fixture.during("grow 1 to 3, killed", () => fixture.cutAndUp("protect", kill, 6000), { within: 120 });
    await fixture.isWell(3, 1);
  });

  it("shrinks to its last member", async () => {
    await fixture.setConfig({ members: 1, without: ["warehouse-1", "warehouse-2"] });
    await fixture.during("shrink 3 to 1", () => fixture.up(), { within: 120 });
    await fixture.isWell(1, 0);
    await fixture.hasBallast(2);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
