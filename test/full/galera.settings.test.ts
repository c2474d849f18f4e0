import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { acquireLeases } from "../../provider/guest/lease";
import { connectToGuest } from "../../provider/guest/ssh";
import { GaleraFixture } from "../harness/galera/fixture";
import { until } from "../harness/fixture";
import { Hogs } from "./hogs";

const three = ["orders-1", "orders-2", "orders-3"];
/**
 * Settings that are fixed when the data is initialized, and a log in a folder that Debian names but does not create.
 */
const made = {
  innodb_page_size: "32K",
  default_time_zone: "Europe/Berlin",
  slow_query_log: true,
  slow_query_log_file: "/var/log/mysql/slow.log",
};

describe("a Galera cluster that a setting makes unresponsive or unable to start, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const hogs = new Hogs();
  this.afterAll(() => hogs.end());

  it("is created with settings that apply only at initialization, and written to", async () => {
    await fixture.setConfig({ configuration: made });
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
    for (const name of three) {
      deepEqual(
        await fixture.settings(name, "innodb_page_size", "time_zone", "slow_query_log"),
        "32768\tEurope/Berlin\t1",
      );
      match(await fixture.cluster.guest(name).probe("cat /var/log/mysql/slow.log"), /started with/);
    }
  });

  it("refuses to change such a setting, before anything is changed", async () => {
    await fixture.setConfig({ configuration: { ...made, innodb_page_size: "16K" } });
    match(
      await fixture.refused(["up", "--yes", "--skip-preview"]),
      /configuration\.innodb_page_size cannot change, because the data was initialized with the value 32768/,
    );
    await fixture.setConfig({ configuration: made });
    await fixture.up();
  });

  it("takes Galera's own options and another time zone while it runs", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({
      configuration: {
        ...made,
        default_time_zone: "Asia/Tokyo",
        wsrep_provider_options: "gcs.fc_limit=200",
        wsrep_slave_threads: 2,
      },
    });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (default_time_zone live, gcs.fc_limit live, wsrep_slave_threads live)`,
      `verify ${three.join(" ")}`,
    ]);
    await fixture.up();
    for (const name of three)
      match(
        await fixture.settings(name, "time_zone", "wsrep_slave_threads", "wsrep_provider_options"),
        /^Asia\/Tokyo\t2\t.*gcs\.fc_limit = 200;/,
      );
    deepEqual(await fixture.starts(), before);
    await fixture.nothingToDo();
  });

  it("gets a low connection limit, and other administrators use up all connections", async () => {
    await fixture.setConfig({ configuration: { ...made, max_connections: "10" } });
    await fixture.up();
    const { rootPassword } = await fixture.outputs<{ rootPassword: string }>();
    for (const name of ["orders-2", "orders-3"]) await hogs.mysql(fixture.cluster.address(name), rootPassword, 16);
    await until("orders-3 to answer nobody", async () =>
      (await fixture.cluster.guest("orders-3").probe("mariadb -e 'SELECT 1' 2>&1 || true")).includes(
        "Too many connections",
      ),
    );
  });

  it("refuses a run that keeps this setting, and reports the cause and the remedy", async () => {
    await fixture.refresh();
    match(
      await fixture.refused(["up", "--yes", "--skip-preview"]),
      /cannot change the cluster while the state of a member or its volume is unknown\. Seen: orders-2( is|, orders-3 are) running but not responding \(MariaDB is active and does not answer root on its socket: .*Too many connections.*revert it in `configuration`/s,
    );
  });

  it("reverts the setting: live on responsive members, and with a rolling restart on the others", async () => {
    await fixture.setConfig({ configuration: { ...made, max_connections: "321" } });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (max_connections live)`,
      "restart orders-2 (if still unresponsive)",
      "restart orders-3 (if still unresponsive)",
      `verify ${three.join(" ")}`,
    ]);
    const before = await fixture.starts();
    await fixture.during("settings taken back that silenced two", () => fixture.up());
    await fixture.whole(three);
    const now = await fixture.starts();
    deepEqual(
      three.filter((name) => now[name] !== before[name]),
      ["orders-2", "orders-3"],
    );
    for (const name of three) deepEqual(await fixture.settings(name, "max_connections"), "321");
    await fixture.nothingToDo();
  });

  it("restarts on demand, with the member that receives the writes last", async () => {
    await fixture.setConfig({ restartTrigger: "1" });
    const written = fixture.written;
    await fixture.during("rolling restart", () => fixture.up());
    await fixture.whole(three);
    const since = await Promise.all(
      three.map(
        async (name) =>
          [
            Number(await fixture.cluster.guest(name).probe("systemctl show -P ActiveEnterTimestampMonotonic mariadb")),
            name,
          ] as const,
      ),
    );
    equal(since.sort(([a], [b]) => a - b).at(-1)![1], written);
    await fixture.nothingToDo();
  });

  it("stops a rollout at the first member that a setting keeps from starting, and recovers when it is reverted", async () => {
    const before = await fixture.starts();
    const good = { ...made, max_connections: "321" };
    // Only a start reveals that the encryption key is missing.
    await fixture.setConfig({ configuration: { ...good, innodb_encrypt_log: "ON" } });
    const said = await fixture.refused(["up", "--yes", "--skip-preview"]);
    const [, sick] = /MariaDB failed to start on (orders-\d): .*encrypt/s.exec(said) ?? [];
    ok(sick !== undefined && sick !== fixture.written, said);
    await fixture.setConfig({ configuration: good });
    await fixture.during("a setting with which none starts, taken back", () => fixture.up());
    await fixture.whole(three);
    const now = await fixture.starts();
    deepEqual(
      three.filter((name) => now[name] !== before[name]),
      [sick],
    );
    await fixture.nothingToDo();
  });

  it("is unlocked from a hung run, which can then run no more commands", async () => {
    const { guest, close } = await connectToGuest(
      { name: "orders-2", address: fixture.cluster.address("orders-2") },
      {
        run: "hung",
        seconds: 20,
        access: { user: "debian", privateKey: readFileSync(fixture.stack.keyFile, "utf8") },
        secrets: [],
        log: () => undefined,
      },
    );
    const { release } = await acquireLeases([guest], "hung", "shop/test: by hand");
    try {
      const hangs = rejects(guest.run("sleep 900"));
      await until("the command to run", async () => (await guest.probe("pgrep -fx 'sleep 900' || true")) !== "");
      const observed = await fixture.cli("unlock", "orders");
      equal(observed.exitCode, 1, observed.all);
      match(
        observed.all!,
        /^orders-1 {2}free\norders-2 {2}held by shop\/test: by hand, on .*\n(orders-2 {2}locked by process \d+ \(running for 00:\d\d\): sleep 900\n)+orders-3 {2}free\n/,
      );
      const freed = await fixture.cli("unlock", "orders", "--force");
      equal(freed.exitCode, 0, freed.all);
      match(
        freed.all!,
        /orders-2 {2}removed the lease of shop\/test: by hand, .*\n(orders-2 {2}terminated process \d+ \(running for 00:\d\d\): sleep 900\n)+/,
      );
      await hangs;
      await rejects(guest.run("true"), /this run no longer holds the lease of this guest/);
      match((await fixture.cli("unlock", "orders")).all!, /^orders-1 {2}free\norders-2 {2}free\norders-3 {2}free$/);
    } finally {
      await release();
      close();
    }
    await fixture.setConfig({ restartTrigger: "2" });
    await fixture.up();
    await fixture.whole(three);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
