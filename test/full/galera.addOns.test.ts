import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { get } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { createConnection } from "mysql2/promise";
import { inspectCluster } from "../../cli/status";
import { until } from "../devcloud/cloud";
import { Client } from "../harness/galera/client";
import { assertAlertRules, assertDashboard, prometheusModule, query, untilResult } from "../harness/prometheus";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("the optional features of a MariaDB Galera cluster, on real guests", function () {
  const cluster = new Cluster(this, { datastore: "galera", port: 3306, options: async () => ({ vendor: "mariadb" }) });
  const [oddUser, oddDatabase, oddPassword] = ["o'b\\`ü_%", "a`b'ö%;//", `pä'ss"\\word; -- #$x`];
  let [names, address] = [numbered(3), ""];
  /** Changes some arguments, and returns the steps of the run. */
  const change = (more: object, options?: object) => {
    cluster.arguments = JSON.parse(JSON.stringify({ ...cluster.arguments, ...more })) as object;
    return cluster.up(names, options);
  };
  const sql = (statements: string, name = names[0]!) =>
    cluster.runOn(name, "mariadb -N -B --default-character-set=utf8mb4", `SET wsrep_sync_wait = 1; ${statements}`);
  const onAll = (command: string) => Promise.all(names.map((name) => cluster.runOn(name, command)));
  const logIn = (user: string, password = cluster.state.currentPasswords![user]!, hasTls = true) =>
    createConnection({ host: address, user, password, ssl: hasTls ? { ca: cluster.access.caCertificate } : undefined });
  async function runAs(user: string, statement: string, password?: string) {
    const connection = await logIn(user, password);
    return connection.query(statement).finally(() => connection.destroy());
  }
  const holders = async () => {
    const answers = await onAll(`ip -o address show to ${address}/32`);
    return names.filter((_, index) => answers[index]);
  };
  const problems = async () => (await inspectCluster(cluster.state, {}, () => undefined)).wrong.map(({ what }) => what);
  const onPrometheus = (command: string, input?: string) => cluster.runOn("db-2", command, input);

  /** Reports and returns the client's longest pause, in seconds, during an operation and until it writes again. */
  async function pauseDuring(title: string, operation: () => Promise<unknown>): Promise<number> {
    const [{ writer }, { failed }] = [cluster, cluster.writes];
    writer.fared();
    await operation();
    const end = Date.now();
    await until("a write", async () => writer.firstAfter(end));
    const { longestGap, rows } = writer.fared();
    console.log(
      `        ${title}: ${rows} writes, ${cluster.writes.failed - failed} failed, longest pause ${longestGap} ms`,
    );
    return longestGap / 1000;
  }

  const databases = { written: {}, my_shop: {}, [oddDatabase]: {} };
  const users = {
    web: { access: { written: "write", my_shop: "write" } },
    reports: { access: { my_shop: "read" } },
    [oddUser]: { access: { [oddDatabase]: "owner" } },
  };

  it("are added to a running cluster without a restart", async () => {
    await cluster.up(names);
    address = cluster.access.addresses[0]!.replace(/\d+$/, "200");
    const endpoint = { names: ["db.example.org"] };
    equal(
      await change(
        {
          databases,
          users,
          userPasswords: { [oddUser]: { password: oddPassword } },
          endpoint,
          endpointAddress: address,
          metrics: true,
        },
        { hasEndpoint: true },
      ),
      "configure db-1 db-2 db-3; verify db-1 db-2 db-3; create-databases db-1; set-users db-1; verify-accounts db-1; configure-endpoint db-1 db-2 db-3; configure-metrics db-1 db-2 db-3; verify-endpoint db-1 db-2 db-3",
    );
    equal(await change({}), "");
    deepEqual(await problems(), []);
    const verify = `-verify_return_error -CAfile /etc/mysql/datastore/ca.pem -verify_hostname db.example.org -verify_ip ${address}`;
    match(
      await cluster.runOn("db-2", `openssl s_client -starttls mysql -connect ${address}:3306 ${verify} 2>&1`),
      /Verification: OK/,
    );
    const access = { ...cluster.access, endpoints: [`${address}:3306`] };
    const client = await Client.start(access);
    client.changeOver(cluster.state.currentPasswords!.web!, "web");
    await cluster.write(client, async (ids) =>
      absent(ids, (await sql("SELECT id FROM written.rows_")).split("\n").map(Number)),
    );
    cluster.writer.patience = 3000;
  });

  it("give each user its access and no more, and only over TLS", async () => {
    await sql(
      "CREATE TABLE my_shop.t (id INT PRIMARY KEY); CREATE DATABASE myxshop; CREATE TABLE myxshop.t (id INT PRIMARY KEY)",
    );
    await runAs("web", "INSERT INTO my_shop.t VALUES (1)");
    await runAs("reports", "SELECT * FROM my_shop.t");
    await runAs(oddUser, "CREATE TABLE `a``b'ö%;//`.t (id INT PRIMARY KEY)", oddPassword);
    await rejects(runAs("reports", "INSERT INTO my_shop.t VALUES (2)"), /denied/);
    await rejects(runAs("web", "DROP TABLE my_shop.t"), /denied/);
    await rejects(runAs("web", "SELECT * FROM myxshop.t"), /denied/);
    await rejects(logIn("web", undefined, false), /denied/);
  });

  it("change access and passwords without a failed write, and keep other grants", async () => {
    await sql("GRANT SELECT ON myxshop.* TO web; REVOKE INSERT ON `my\\_shop`.* FROM web");
    match((await problems()).join(), /set-users db-1 \(web\)/);
    const [{ failed }, former] = [cluster.writes, cluster.state.currentPasswords!.web!];
    const userPasswords = { web: { password: "the second password", formerPasswords: [former] } };
    await change({ users: { ...users, web: { access: { written: "owner", my_shop: "read" } } }, userPasswords });
    equal(cluster.writes.failed, failed);
    await runAs("web", "SELECT * FROM myxshop.t", former);
    await rejects(runAs("web", "DELETE FROM my_shop.t"), /denied/);
  });

  it("refuse another's account, leave it when the change is reverted, and adopt it when told to", async () => {
    await sql("CREATE USER legacy IDENTIFIED BY 'legacy-password'");
    const { users: declared } = cluster.state;
    for (let attempt = 0; attempt < 2; attempt++)
      await rejects(change({ users: { ...declared, legacy: {} } }), /cannot take over .* `adopt: true`/);
    await change({ users: declared });
    await runAs("legacy", "SELECT 1", "legacy-password");
    await change({ users: { ...declared, legacy: { adopt: true } } });
    await rejects(runAs("legacy", "SELECT 1", "legacy-password"), /denied/);
    const session = await logIn("legacy");
    session.on("error", () => undefined);
    match(await change({ users: declared }), /^drop-users/);
    await rejects(session.query("SELECT 1"));
  });

  it("refuse a database that has disappeared, keep an undeclared one, and drop a named one once", async () => {
    await sql("DROP DATABASE my_shop");
    await rejects(change({}), /cannot create a database again .* create my_shop yourself/);
    await sql("CREATE DATABASE my_shop");
    await change({ databases: { written: {} }, users: { web: { access: { written: "write" } } } });
    match(cluster.log, /warning: no longer declared, but not dropped: .*my_shop/);
    await rejects(runAs("web", "USE my_shop"), /denied/);
    match(await change({ dropDatabases: [oddDatabase] }), /^drop-database db-1/);
    match(await sql("SHOW DATABASES"), /^information_schema\nmy_shop\n/);
    await sql("CREATE DATABASE `a``b'ö%;//`");
    equal(await change({}), "");
  });

  it("keep the endpoint where it is if root's local account requires TLS", async () => {
    const before = await holders();
    await sql("ALTER USER root@localhost REQUIRE SSL");
    // The endpoint's check tolerates five seconds of failed logins.
    await sleep(8000);
    deepEqual([await holders(), await problems(), await change({})], [before, [], ""]);
    await sql("ALTER USER root@localhost REQUIRE NONE");
  });

  it("move the endpoint before each restart", async () =>
    ok((await pauseDuring("rolling restart", () => change({}, { restartTrigger: "1" }))) <= 2));

  it("move the endpoint after a crash of the database, and of the server", async () => {
    const [first] = await holders();
    const kill = () => cluster.runOn(first!, "pkill -KILL -x mariadbd").then(() => sleep(3000));
    ok((await pauseDuring("crash of the database", kill)) <= 10);
    await until("a healthy cluster", async () => (await problems()).length === 0, 120);
    const [second] = await holders();
    const reset =
      "systemd-run --quiet --on-active=1 --timer-property=AccuracySec=10ms sh -c 'ip link set ens3 down; sleep 15; systemctl reboot -ff'";
    ok((await pauseDuring("crash of the server", () => cluster.runOn(second!, reset).then(() => sleep(15_000)))) <= 10);
    await until("a healthy cluster", async () => (await problems()).length === 0, 180);
    await change({});
  });

  it("move the endpoint out of a minority, and leave it there after the partition", async () => {
    const [holder] = await holders();
    const peers = cluster.state.members
      .filter(({ name }) => name !== holder)
      .map((member) => member.address)
      .join(", ");
    const chain = (hook: string, field: string) =>
      `chain ${hook} { type filter hook ${hook} priority 0; ip ${field} { ${peers} } drop; };`;
    const cut = `nft 'table ip cut { ${chain("input", "saddr")} ${chain("output", "daddr")} }'`;
    ok((await pauseDuring("partition", () => cluster.runOn(holder!, cut).then(() => sleep(15_000)))) <= 10);
    const [successor, ...others] = await holders();
    deepEqual([successor === holder, others], [false, []]);
    await cluster.runOn(holder!, "nft delete table ip cut");
    await until("a healthy cluster", async () => (await problems()).length === 0, 120);
    deepEqual(await holders(), [successor]);
    await change({});
  });

  it("return without a run after all members reboot at once", async () => {
    await onAll(
      "touch /run/booted; systemd-run --quiet --on-active=2 --timer-property=AccuracySec=10ms systemctl reboot",
    );
    await sleep(10_000);
    const rebootedAt = Date.now();
    await until("a write", async () => cluster.writer.firstAfter(rebootedAt), 240);
    await until("a healthy cluster", async () => (await problems()).length === 0, 120);
    equal((await holders()).length, 1);
    deepEqual(await onAll("ss -Hltn '( sport = 9100 or sport = 9104 )' | wc -l; ls /run/booted 2>/dev/null || true"), [
      "2",
      "2",
      "2",
    ]);
    doesNotMatch(await change({}), /endpoint|metrics|users/);
  });

  it("serve metrics only to the scraper, and fire an alert when a member is killed", async () => {
    const { metricsKeys, authority } = cluster.state;
    for (const port of [9100, 9104])
      for (const keys of [{}, { cert: authority.certificate, key: authority.key }]) {
        const options = {
          host: cluster.access.addresses[0],
          port,
          path: "/metrics",
          ca: metricsKeys!.authority.certificate,
          ...keys,
        };
        await rejects(
          new Promise((resolve, reject) => get(options, resolve).on("error", reject)),
          /alert|hang up|ECONNRESET/,
        );
      }
    equal(await change({ modules: { prometheus: prometheusModule(cluster, "db-2", true) } }), "apply-modules db-2");
    await untilResult(onPrometheus, "sum(up) == 6 and sum(mysql_up) == 3 and sum(datastores_synced) == 3");
    await assertAlertRules(onPrometheus);
    await assertDashboard(onPrometheus, [
      "Age of the newest backup",
      "Replication lag (MongoDB)",
      "Memory of keys (Redis)",
    ]);
    deepEqual(await query(onPrometheus, 'ALERTS{alertstate="firing"}'), []);
    await cluster.runOn("db-3", "systemctl kill -s KILL mariadb; systemctl stop mariadb");
    const began = Date.now();
    await untilResult(onPrometheus, 'ALERTS{alertname="DatastoreDown", alertstate="firing", member="db-3"}', 120);
    console.log(`        DatastoreDown fired after ${Math.round((Date.now() - began) / 1000)} s`);
    await cluster.refresh();
    await change({});
  });

  it("stop at the first member whose module fails, and keep its output out of the error", async () => {
    const files = {
      "/etc/issue": { content: "changed" },
      "/etc/company/it's.key": { content: "a secret", mode: "0640", owner: "mysql:adm" },
    };
    const company = {
      files,
      script: 'cat /etc/company/*; echo "$MEMBER_NAME" >>/root/runs; false',
      removeScript: "rm /root/runs",
    };
    await rejects(change({ modules: { company } }), (error: Error) => {
      doesNotMatch(error.message, /a secret/);
      return /Its output is in \/var\/log\/datastores-module-company.log on db-1/.test(error.message);
    });
    deepEqual(await onAll("cat /root/runs 2>/dev/null || true"), ["db-1", "", ""]);
    equal(await cluster.runOn("db-1", "cat /var/log/datastores-module-company.log"), "a secret");
    await change({ modules: { company: { ...company, script: 'echo "$MEMBER_NAME" >/root/runs' } } });
    deepEqual(await onAll("cat /root/runs"), names);
    equal(await cluster.runOn("db-3", "stat -c %a:%U:%G /etc/company/*"), "640:mysql:adm");
  });

  it("upgrade the system and reboot one member at a time", async () => {
    await cluster.offerSystemUpdate(names);
    const { members } = await inspectCluster(cluster.state, {}, () => undefined);
    ok(members.every(({ updates }) => updates!.security >= 1));
    const before = await onAll("cat /proc/sys/kernel/random/boot_id");
    const upgrade = async () =>
      match(await change({ systemUpgradeTrigger: "1" }), /^(upgrade-system db-\d; ){3}verify/);
    ok((await pauseDuring("system upgrade", upgrade)) <= 2);
    for (const id of await onAll("cat /proc/sys/kernel/random/boot_id")) ok(!before.includes(id));
    deepEqual(await onAll("dpkg-query -W -f '${Version}' sample"), ["2", "2", "2"]);
    equal(await change({}), "");
  });

  it("reach a member that replaces the holder, before the holder leaves", async () => {
    const [holder] = await holders();
    names = [...names.filter((name) => name !== holder), "db-4"];
    const order =
      /^upgrade-system db-4; install .*join db-4; apply-modules db-4; configure-endpoint db-4; configure-metrics db-4; verify-endpoint db-4; leave/;
    await pauseDuring("replacement of the holder", async () => match(await change({}), order));
    equal(await cluster.runOn("db-4", "cat /root/runs; systemctl is-active keepalived"), "db-4\nactive");
    equal(await change({}), "");
    deepEqual(await problems(), []);
  });

  it("are removed without a trace, and leave the data", async () => {
    const acknowledged = await cluster.stopWriting();
    cluster.arguments = {};
    doesNotMatch(await change({}, { hasEndpoint: undefined }), /restart/);
    deepEqual(await holders(), []);
    const paths = "/etc/datastores/{endpoint,metrics,modules} /etc/company/* /root/runs /etc/keepalived/*.conf";
    deepEqual(await onAll(`ls -d ${paths} 2>/dev/null || true; ss -Hltn '( sport = 9100 or sport = 9104 )'`), [
      "",
      "",
      "",
    ]);
    notEqual(await cluster.runOn("db-4", "cat /etc/issue"), "changed");
    equal(await sql("SELECT COUNT(*) FROM mysql.user WHERE User IN ('web', 'datastores-metrics')"), "0");
    deepEqual(absent(acknowledged, (await sql("SELECT id FROM written.rows_")).split("\n").map(Number)), []);
    equal(await change({}), "");
  });
});
