import { equal, match, ok } from "node:assert/strict";
import { rebootAll } from "../harness/reboots";
import { VerticaFixture } from "../harness/vertica/fixture";

describe("a cluster of Vertica's stand-in on real guests whose members all reboot", function () {
  const fixture = new VerticaFixture(this);

  /** Checks that the boot of each of these members has ended without starting its node. */
  async function stayDown(names: string[]): Promise<void> {
    const status =
      "timeout 50 systemctl is-system-running --wait >/dev/null; /opt/vertica/sbin/verticad status || true";
    for (const name of names) equal(await fixture.runOn(name, status), "Vertica: not running", name);
  }

  it("is created, and a client starts to write", async () => {
    await fixture.up();
    await fixture.again();
    await fixture.write();
    await fixture.untilItWrites();
  });

  it("stays down, and starts with a refresh, a run and the printed `recovery`", async () => {
    const reboot = async () => {
      const late = { names: ["warehouse-3"], meanwhile: () => stayDown(["warehouse-1", "warehouse-2"]) };
      const lastBoot = await rebootAll(fixture, late);
      await stayDown(fixture.cluster.names);
      await fixture.refresh();
      const said = await fixture.refused(["up", "--yes", "--skip-preview"]);
      match(said, /last good epoch/);
      const [, from, evidence] = /recovery: \{ from: "(.*?)", evidence: "(.*?)" \}/.exec(said) ?? [];
      ok(from && evidence, said);
      await fixture.setConfig({ recovery: { from, evidence } });
      await fixture.up();
      await fixture.untilItWrites();
      const seconds = (fixture.firstWriteAfter(lastBoot) - lastBoot) / 1000;
      console.log(
        `        first accepted write ${seconds.toFixed(1)} s after the last boot, with three Pulumi commands`,
      );
    };
    await fixture.during("reboot of all members, and a decision", reboot, { within: 900 });
    await fixture.isWell(3, 1);
  });

  it('starts without a decision if it had `state: "stopped"` during the reboot', async () => {
    const reboot = async () => {
      await fixture.stack.pulumi(["config", "rm", "recovery"]);
      await fixture.up();
      await fixture.setConfig({ state: "stopped" });
      await fixture.up();
      await rebootAll(fixture);
      await fixture.setConfig({ state: "running" });
      await fixture.up();
      await fixture.untilItWrites();
    };
    await fixture.during("stop, reboot of all members, start", reboot, { within: 900 });
    await fixture.isWell(3, 1);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
