import { deepEqual, match } from "node:assert/strict";
import { VerticaTrial } from "../lives/vertica/trial";

const kill = "kill -9 of the CLI";

describe("one node of Vertica's stand-in, with a K-safety of 0, on real guests", function () {
  const trial = new VerticaTrial(this);

  it("is created only once the risk is named", async () => {
    await trial.want({ members: 1 });
    match(await trial.refused(["preview"]), /allowUnsafe: \["under-three-members"\]/);
    await trial.want({ allowUnsafe: ["under-three-members"] });
    await trial.up();
    await trial.again();
    await trial.write();
  });

  it("gets a parameter and a flavor in an outage that the preview announces, though the run is killed", async () => {
    await trial.want({ configuration: { HTTPServerPortOffset: 3011 }, flavor: "m1.medium" });
    match((await trial.previewed()).join("; "), /an outage: the database is down until all have started again/);
    const change = async () => {
      await trial.cutAndUp("resize", kill, 3000);
      await trial.untilItWrites();
    };
    await trial.during("K-safety 0: another flavor, killed", change, { within: 600 });
    const port = "SELECT current_value FROM configuration_parameters WHERE parameter_name = 'HTTPServerPortOffset'";
    deepEqual(await trial.column(port), ["3011"]);
    await trial.isWell(1, 0);
  });

  it("grows to three and to a K-safety of 1, though the run is killed while rows are copied", async () => {
    await trial.loadBallast(2);
    await trial.want({ members: 3 });
    await trial.during("grow 1 to 3, killed", () => trial.cutAndUp("protect", kill, 6000), { within: 120 });
    await trial.isWell(3, 1);
  });

  it("shrinks to its last member", async () => {
    await trial.want({ members: 1, without: ["warehouse-1", "warehouse-2"] });
    await trial.during("shrink 3 to 1", () => trial.up(), { within: 120 });
    await trial.isWell(1, 0);
    await trial.hasBallast(2);
  });

  it("lost no acknowledged row in all that", () => trial.nothingLost());
});
