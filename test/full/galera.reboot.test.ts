import { deepEqual, equal, match, ok } from "node:assert/strict";
import { freeze, powerCut, powerOn, thaw } from "../../devcloud";
import { PerconaFixture } from "../harness/galera/percona";
import { Reboots } from "../harness/galera/reboots";
import { GaleraFixture } from "../harness/galera/fixture";
import { until } from "../harness/fixture";

const three = ["orders-1", "orders-2", "orders-3"];
const promiseFile = "/var/lib/datastore/.promise";
const pauseFile = "/etc/datastores/galera/paused";

function isCreated(fixture: GaleraFixture): void {
  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });
}

describe("a Galera cluster whose members reboot, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const reboots = new Reboots(fixture);
  const untilSize = (name: string, size: number) =>
    until(`${name} to count ${size}`, async () => (await fixture.wsrep(name)).wsrep_cluster_size === String(size));
  const promises = () => reboots.onAll(`cat ${promiseFile} 2>/dev/null || true`);
  const outage = { within: 900, patience: 3 };

  /**
   * Reboots all members, and suspends the recovery at its most dangerous moment: every member has promised, and the
   * candidate has not bootstrapped. The lock of a run's command keeps the candidate's agent from acting.
   */
  async function openRound(): Promise<string> {
    await reboots.on("orders-1", `touch ${pauseFile}`);
    await reboots.reboot();
    await reboots.untilBack();
    const suspend = `until grep -qs "$(hostname -s)" ${promiseFile}; do sleep 0.05; done; exec flock -s /run/datastores/busy sleep 600`;
    await reboots.onAll(`systemd-run --quiet --collect --unit=suspend /bin/sh -c '${suspend.replaceAll("$", "$$$$")}'`);
    await reboots.on("orders-1", `rm ${pauseFile}`);
    await until("all members to promise", async () => (await promises()).every(Boolean));
    const all = await promises();
    equal(new Set(all).size, 1);
    return all[0]!.trim().split(" ")[1]!;
  }

  before(() => fixture.setConfig({ rollout: { canary: true } }));
  isCreated(fixture);

  it("gets a missing agent by a run that restarts nothing, also with a canary", async () => {
    const before = await fixture.starts();
    await reboots.onAll(`systemctl disable --quiet --now datastores-recovery
rm -r /usr/local/lib/datastores/recovery /etc/datastores/galera /etc/systemd/system/{datastores-recovery.service,mariadb.service.d/recovery.conf}
systemctl daemon-reload`);
    const { stdout } = await fixture.stack.pulumi(["up", "--yes", "--refresh", "--skip-preview"]);
    match(stdout, /verify orders-1 orders-2 orders-3 \(switches automatic recovery on\)/);
    deepEqual(await reboots.onAll("systemctl is-active datastores-recovery"), ["active\n", "active\n", "active\n"]);
    deepEqual(await fixture.starts(), before);
    await fixture.nothingToDo();
  });

  it("serves again after all members reboot at once", async () => {
    await reboots.recoversFromRebootOfAll("all reboot at once");
    await reboots.needsNoRun();
  });

  it("waits for a late member that has the newest data, for longer than the others try to start", async () => {
    await reboots.recovers("staggered, the last one late", async () => {
      for (const [index, name] of three.entries()) {
        await reboots.delayBoot(name, name === "orders-3" ? 200 : 30);
        await reboots.reboot([name]);
        if (name === "orders-3") break;
        await untilSize("orders-3", 2 - index);
        await fixture.untilItWrites();
      }
      await reboots.untilBack(400);
    });
    deepEqual(await reboots.bootstrapped(), ["orders-3"]);
    ok((await reboots.logged("cannot recover the cluster: .*orders-3 does not report", ["orders-1"]))[0]! > 0);
  });

  it("leaves a power loss of all members to Galera", async () => {
    await reboots.recovers("all lose power", async () => {
      await powerCut(three);
      await powerOn(three);
      await reboots.untilBack();
    });
    deepEqual(await reboots.bootstrapped(), []);
  });

  it("serves again after two members lose power and the third reboots", async () => {
    await reboots.recovers("two lose power, one reboots", async () => {
      await powerCut(["orders-1", "orders-2"]);
      await untilSize("orders-3", 1);
      await reboots.reboot(["orders-3"]);
      await powerOn(["orders-1", "orders-2"]);
      await reboots.untilBack();
    });
    ok((await reboots.bootstrapped()).length <= 1);
  });

  it("keeps its promises to a frozen candidate, also over a reboot and against a manual bootstrap", async () => {
    let candidate = "";
    const frozen = async () => {
      candidate = await openRound();
      const others = three.filter((name) => name !== candidate);
      await reboots.reboot([others[0]!]);
      await reboots.untilBack();
      await freeze([candidate]);
      try {
        await reboots.untilLogged(`promised round .* to ${candidate}, which does not report`, others);
        await reboots.on(others[1]!, "galera_new_cluster || true");
        await reboots.staysDown(40, others);
        for (const name of others) ok((await fixture.told(name, "not started: this member promised", "-b")) > 0, name);
      } finally {
        await thaw([candidate]);
      }
      await fixture.again();
      await reboots.onAll("systemctl stop suspend 2>/dev/null || true");
      await fixture.untilItWrites();
    };
    await fixture.during("the candidate is frozen", frozen, outage);
    await fixture.whole(three);
    deepEqual(await reboots.bootstrapped(), [candidate]);
  });

  it("lets a run take over from open promises, and does not race it", async () => {
    const takenOver = async () => {
      const candidate = await openRound();
      await fixture.refresh();
      const run = fixture.up();
      const isLeased = async () =>
        (await reboots.on(candidate, "cat /run/datastores/lease 2>/dev/null || true")) !== "";
      await until("the run to take the lease", isLeased);
      await reboots.onAll("systemctl stop suspend 2>/dev/null || true");
      match((await run).stdout, new RegExp(`recover ${candidate}: done`));
    };
    await fixture.during("a run takes over", takenOver, outage);
    await fixture.whole(three);
    deepEqual(await reboots.bootstrapped(), []);
    deepEqual(await promises(), ["", "", ""]);
  });

  it("serves again after all members reboot in the middle of a run, which the next run finishes", async () => {
    await fixture.setConfig({ configuration: { max_connections: "222" }, rollout: { canary: false } });
    let run: Promise<unknown> | undefined;
    await reboots.recovers("all reboot during a run", async () => {
      run = fixture.stack.pulumi(["up", "--yes", "--skip-preview"], { reject: false });
      const hasSetting = async () => (await fixture.settings("orders-1", "max_connections")) === "222";
      await until("the run to configure a member", hasSetting);
      ok((await reboots.on("orders-1", "cat /run/datastores/lease")) !== "");
      await reboots.reboot();
      await reboots.untilBack();
    });
    await run;
    equal((await reboots.bootstrapped()).length, 1);
    await fixture.up();
    for (const name of three) equal(await fixture.settings(name, "max_connections"), "222");
  });

  it("stays down in maintenance, and a run that ends the maintenance starts it", async () => {
    const maintained = async () => {
      await fixture.setConfig({ maintenance: true });
      await fixture.up();
      await reboots.reboot();
      await reboots.untilBack();
      await reboots.untilLogged("cannot recover the cluster: .*maintenance");
      await reboots.staysDown(40);
      await reboots.onAll("systemctl stop mariadb");
      await fixture.setConfig({ maintenance: false });
      await fixture.refresh();
      await fixture.up();
    };
    await fixture.during("reboot in maintenance", maintained, outage);
    await fixture.whole(three);
    deepEqual(await reboots.bootstrapped(), []);
    deepEqual(await reboots.onAll(`ls ${pauseFile} 2>/dev/null || true`), ["", "", ""]);
  });

  it("stays down while it is stopped", async () => {
    const stopped = async () => {
      await fixture.setConfig({ state: "stopped" });
      await fixture.up();
      await reboots.reboot();
      await reboots.untilBack();
      await reboots.untilLogged("cannot recover the cluster: .*marked as stopped");
      await reboots.staysDown(30);
      await fixture.setConfig({ state: "running" });
      await fixture.up();
    };
    await fixture.during("reboot while stopped", stopped, outage);
    await fixture.whole(three);
    deepEqual(await reboots.bootstrapped(), []);
  });

  for (const members of [2, 1])
    it(`serves again after a reboot once it has shrunk to ${members}`, async () => {
      await fixture.setConfig({ members, allowUnsafe: ["under-three-members"] });
      await fixture.up();
      await fixture.whole(three.slice(0, members));
      await reboots.recoversFromRebootOfAll(`all of ${members} reboot`);
    });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});

describe("a cluster of Percona XtraDB Cluster's stand-in whose members reboot, on real guests", function () {
  const fixture = new PerconaFixture(this, "8.4");
  const reboots = new Reboots(fixture);

  isCreated(fixture);

  it("serves again after all members reboot at once", () => reboots.recoversFromRebootOfAll("all reboot at once"));

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
