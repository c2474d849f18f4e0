import { deepEqual, equal, match, ok } from "node:assert/strict";
import { powerCut, powerOn } from "../../devcloud";
import { GaleraFixture } from "../harness/galera/fixture";
import { until } from "../harness/fixture";

const three = ["orders-1", "orders-2", "orders-3"];
const held = "(stopped until `state` is running again)";

describe("a Galera cluster that is stopped, and started again, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const units = () =>
    Promise.all(
      three.map(async (name) =>
        (await fixture.cluster.guest(name).probe("systemctl show -P ActiveState mariadb")).trim(),
      ),
    );

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("stops in order, stays stopped after a reboot, and starts from the last member, although both runs are killed", () =>
    fixture.during(
      "stop, boot, start, each killed",
      async () => {
        await fixture.setConfig({ state: "stopped" });
        deepEqual(
          await fixture.previewed(),
          three.map((name) => `hold ${name} ${held}`),
        );
        equal(await fixture.cutAt(["hold orders-2"], "kill -9 of the CLI", 500), "hold");
        ok((await units()).includes("active"));
        await fixture.up();
        deepEqual(
          await units(),
          three.map(() => "inactive"),
        );
        match(
          await fixture.cluster.guest("orders-3").probe("cat /var/lib/datastore/mysql/grastate.dat"),
          /^safe_to_bootstrap: 1$/m,
        );
        await fixture.nothingToDo();

        await powerCut(["orders-2"]);
        await powerOn(["orders-2"]);
        await until("orders-2 to have booted, and its database to be kept stopped", async () => {
          await fixture.again();
          return (await fixture.told("orders-2", "not started: its cluster was stopped", "-b -u mariadb")) > 0;
        });
        deepEqual(
          await units(),
          three.map(() => "inactive"),
        );
        await fixture.refresh();
        await fixture.nothingToDo();
        const { all, exitCode } = await fixture.cli("status");
        equal(exitCode, 0, all);
        match(all!, /orders-1 .*stopped[^]*orders-2 .*stopped[^]*orders-3 .*stopped[^]*all healthy/);

        await fixture.setConfig({ flavor: "m1.medium" });
        match(
          await fixture.refused(["preview"]),
          /orders: cannot change servers while the cluster is stopped\. Set state to running together with this change, or revert the change/,
        );
        await fixture.setConfig({ flavor: "m1.small" });

        await fixture.setConfig({ state: "running" });
        deepEqual(await fixture.previewed(), [
          "recover orders-3",
          "join orders-1",
          "join orders-2",
          `verify ${three.join(" ")}`,
        ]);
        equal(await fixture.cutAt(["join orders-1"], "kill -9 of the CLI", 2000), "join");
        await fixture.up();
      },
      { within: 900 },
    ));

  it("is healthy afterwards, and its members start at boot again", async () => {
    await fixture.whole(three);
    await fixture.nothingToDo();
    await fixture.during("boot of a member", async () => {
      await powerCut(["orders-1"]);
      await powerOn(["orders-1"]);
    });
  });

  it("is held without being started if it was already stopped manually", async () => {
    await fixture.setConfig({ state: "stopped" });
    await fixture.during(
      "stopped by hand, held, started",
      async () => {
        for (const name of three) await fixture.cluster.guest(name).probe("systemctl stop mariadb");
        await fixture.refresh();
        deepEqual(await fixture.previewed(), [`hold ${three.join(" ")} ${held}`]);
        await fixture.up();
        deepEqual(
          await units(),
          three.map(() => "inactive"),
        );
        await fixture.nothingToDo();
        await fixture.setConfig({ state: "running" });
        await fixture.up();
      },
      { within: 600 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
