import { equal, match, ok } from "node:assert/strict";
import { rebootAll } from "../lives/reboots";
import { VerticaTrial } from "../lives/vertica/trial";

describe("a cluster of Vertica's stand-in on real guests whose members all reboot", function () {
  const trial = new VerticaTrial(this);

  /** Checks that the boot of each of these members has ended without starting its node. */
  async function stayDown(names: string[]): Promise<void> {
    const status =
      "timeout 50 systemctl is-system-running --wait >/dev/null; /opt/vertica/sbin/verticad status || true";
    for (const name of names) equal(await trial.runOn(name, status), "Vertica: not running", name);
  }

  it("is created, and a client starts to write", async () => {
    await trial.up();
    await trial.again();
    await trial.write();
    await trial.untilItWrites();
  });

  it("stays down, and starts with a refresh, a run and the printed `recovery`", async () => {
    const reboot = async () => {
      const late = { names: ["warehouse-3"], meanwhile: () => stayDown(["warehouse-1", "warehouse-2"]) };
      const lastBoot = await rebootAll(trial, late);
      await stayDown(trial.cluster.names);
      await trial.refresh();
      const said = await trial.refused(["up", "--yes", "--skip-preview"]);
      match(said, /last good epoch/);
      const [, from, evidence] = /recovery: \{ from: "(.*?)", evidence: "(.*?)" \}/.exec(said) ?? [];
      ok(from && evidence, said);
      await trial.want({ recovery: { from, evidence } });
      await trial.up();
      await trial.untilItWrites();
      const seconds = (trial.firstWriteAfter(lastBoot) - lastBoot) / 1000;
      console.log(
        `        first accepted write ${seconds.toFixed(1)} s after the last boot, with three Pulumi commands`,
      );
    };
    await trial.during("reboot of all members, and a decision", reboot, { within: 900 });
    await trial.isWell(3, 1);
  });

  it('starts without a decision if it had `state: "stopped"` during the reboot', async () => {
    const reboot = async () => {
      await trial.stack.pulumi(["config", "rm", "recovery"]);
      await trial.up();
      await trial.want({ state: "stopped" });
      await trial.up();
      await rebootAll(trial);
      await trial.want({ state: "running" });
      await trial.up();
      await trial.untilItWrites();
    };
    await trial.during("stop, reboot of all members, start", reboot, { within: 900 });
    await trial.isWell(3, 1);
  });

  it("has lost no acknowledged row", () => trial.nothingLost());
});
