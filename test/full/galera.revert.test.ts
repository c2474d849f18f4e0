import { deepEqual, ok } from "node:assert/strict";
import { GaleraTrial } from "../lives/galera/trial";

const three = ["orders-1", "orders-2", "orders-3"];
const [original, changed] = ["original-pass-w0rd", "changed-pass-w0rd"];

// No test here runs `pulumi refresh`, and each `pulumi up` has `--skip-preview`.
describe("a Galera cluster on real guests whose program is reverted after a killed run", function () {
  const trial = new GaleraTrial(this);

  it("is created, and a client starts to write", async () => {
    await trial.want({ rootPassword: original });
    await trial.up();
    await trial.whole(three);
    await trial.write();
  });

  it("accepts the password of its output again after a change of the password and of `restartTrigger`", async () => {
    const change = async () => {
      await trial.want({ rootPassword: changed, restartTrigger: "1" });
      await trial.killAfter("secure");
      deepEqual([await trial.letsIn("orders-2", original), await trial.letsIn("orders-2", changed)], [false, true]);
      await trial.want({ rootPassword: original });
      await trial.stack.pulumi(["config", "rm", "restartTrigger"]);
      await trial.stepsOfUp();
      await trial.untilItWrites();
    };
    await trial.during("a password, killed and reverted", change, { within: 600 });
    const { rootPassword, status } = await trial.outputs<{ rootPassword: string; status: string }>();
    deepEqual([rootPassword, status], [original, "ready"]);
    await trial.whole(three);
    for (const name of three) {
      ok(await trial.letsIn(name, rootPassword), `${name} rejects the password of the output`);
      ok(!(await trial.letsIn(name, changed)), `${name} accepts the reverted password`);
    }
    await trial.nothingToDo();
  });

  it("has lost no acknowledged row", () => trial.nothingLost());
});
