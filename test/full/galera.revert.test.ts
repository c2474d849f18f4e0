import { deepEqual, ok } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

const three = ["orders-1", "orders-2", "orders-3"];
const [original, changed] = ["original-pass-w0rd", "changed-pass-w0rd"];

// No test here runs `pulumi refresh`, and each `pulumi up` has `--skip-preview`.
describe("a Galera cluster on real guests whose program is reverted after a killed run", function () {
  const fixture = new GaleraFixture(this);

  it("is created, and a client starts to write", async () => {
    await fixture.setConfig({ rootPassword: original });
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("accepts the password of its output again after a change of the password and of `restartTrigger`", async () => {
    const change = async () => {
      await fixture.setConfig({ rootPassword: changed, restartTrigger: "1" });
      await fixture.killAfter("secure");
      deepEqual([await fixture.letsIn("orders-2", original), await fixture.letsIn("orders-2", changed)], [false, true]);
      await fixture.setConfig({ rootPassword: original });
      await fixture.stack.pulumi(["config", "rm", "restartTrigger"]);
      await fixture.stepsOfUp();
      await fixture.untilItWrites();
    };
    await fixture.during("a password, killed and reverted", change, { within: 600 });
    const { rootPassword, status } = await fixture.outputs<{ rootPassword: string; status: string }>();
    deepEqual([rootPassword, status], [original, "ready"]);
    await fixture.whole(three);
    for (const name of three) {
      ok(await fixture.letsIn(name, rootPassword), `${name} rejects the password of the output`);
      ok(!(await fixture.letsIn(name, changed)), `${name} accepts the reverted password`);
    }
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
