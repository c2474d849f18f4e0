import { deepEqual, equal, match } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster with a canary rollout and maintenance mode, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const settings = (of: string) => Promise.all(three.map((name) => fixture.settings(name, of)));
  const restarted = async (before: Record<string, string>) => {
    const now = await fixture.starts();
    return three.filter((name) => now[name] !== before[name]);
  };

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("changes only the canary in the first run, and the other members in the next run", async () => {
    await fixture.setConfig({
      rollout: { canary: true },
      configuration: { max_connections: "322", performance_schema: "ON" },
    });
    deepEqual(await fixture.previewed(), [
      "configure orders-3 (max_connections live, performance_schema at a restart)",
      "restart orders-3",
      `verify ${three.join(" ")}`,
      "canary: the next run changes orders-1 orders-2",
    ]);
    let before = await fixture.starts();
    await fixture.during(
      "canary",
      async () => {
        match((await fixture.up()).stdout, /the canary is healthy; the next `pulumi up` updates orders-1, orders-2/);
      },
      { within: 5 },
    );
    await fixture.whole(three);
    deepEqual(
      [await restarted(before), await settings("performance_schema"), await settings("max_connections")],
      [["orders-3"], ["0", "0", "1"], ["321", "321", "322"]],
    );

    deepEqual(await fixture.previewed(), [
      "configure orders-1 orders-2",
      "restart orders-1",
      "restart orders-2",
      `verify ${three.join(" ")}`,
    ]);
    before = await fixture.starts();
    await fixture.during("after the canary, killed", () => fixture.cutAndUp("restart", "kill -9 of the CLI", 1000), {
      within: 5,
    });
    await fixture.whole(three);
    deepEqual(
      [await restarted(before), await settings("performance_schema"), await settings("max_connections")],
      [
        ["orders-1", "orders-2"],
        ["1", "1", "1"],
        ["322", "322", "322"],
      ],
    );
    await fixture.nothingToDo();
  });

  it("touches no guest during maintenance, and repairs the cluster in the run that ends it", async () => {
    await fixture.setConfig({ maintenance: true });
    await fixture.during(
      "maintained",
      async () => {
        await fixture.up();
        await fixture.cluster.guest("orders-2").probe("systemctl stop mariadb");
        const logins = () =>
          Promise.all(
            three.map(async (name) =>
              Number(
                await fixture.cluster
                  .guest(name)
                  .probe("journalctl -q -o cat -u ssh | grep -c '^Accepted publickey' || true"),
              ),
            ),
          );
        const before = await logins();
        await fixture.nothingToDo();
        await fixture.setConfig({ configuration: { max_connections: "323", performance_schema: "ON" } });
        match(
          await fixture.refused(["preview"]),
          /orders: cannot change configuration while the cluster is in maintenance/,
        );
        await fixture.setConfig({ configuration: { max_connections: "322", performance_schema: "ON" } });
        await fixture.up();
        deepEqual(await logins(), before);
        equal(
          (await fixture.cluster.guest("orders-2").probe("systemctl is-active mariadb || true")).trim(),
          "inactive",
        );
        await fixture.setConfig({ maintenance: false });
        await fixture.up();
      },
      { within: 5 },
    );
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
