import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunContext } from "../../../../provider/member/runContext";
import { setUpMariadbAccounts } from "../../../../provider/datastores/galera/accounts/mariadb";
import { findSlowWrite, type SlowWrite } from "../../../../provider/datastores/galera/report/slowWrites";
import { observeMariadbAccounts } from "../../../../provider/datastores/galera/accounts/logins";
import { reloadMariadbCertificatesSql } from "../../../../provider/datastores/galera/settings/providerOptions";
import { findUnreplicatedTables } from "../../../../provider/datastores/galera/report/unreplicatedTables";
import {
  tryRestoreRootLogin,
  restartToResetRootLogin,
} from "../../../../provider/datastores/galera/accounts/rootAccess";
import { executeSqlAsRoot, loadDumpCommand } from "../../../../provider/datastores/galera/sql";
import { waitUntil } from "../../../../provider/waiting";
import { loopback, type Loopback } from "./loopback";

/**
 * The account statements in `mariadb-dump --all-databases --flush-privileges` of an old server. The table definitions
 * replicate, but their rows do not.
 */
const oldAccounts = `
DROP TABLE IF EXISTS mysql.global_priv, mysql.roles_mapping;
CREATE TABLE mysql.global_priv (Host char(255) COLLATE utf8mb3_bin NOT NULL DEFAULT '', User char(128) COLLATE utf8mb3_bin NOT NULL DEFAULT '',
  Priv longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '{}' CHECK (json_valid(Priv)), PRIMARY KEY (Host, User)) ENGINE=Aria DEFAULT CHARSET=utf8mb3 COLLATE=utf8mb3_bin;
CREATE TABLE mysql.roles_mapping (Host char(255) COLLATE utf8mb3_bin NOT NULL DEFAULT '', User char(128) COLLATE utf8mb3_bin NOT NULL DEFAULT '',
  Role char(128) COLLATE utf8mb3_bin NOT NULL DEFAULT '', Admin_option enum('N','Y') COLLATE utf8mb3_general_ci NOT NULL DEFAULT 'N', UNIQUE KEY Host (Host, User, Role)) ENGINE=Aria DEFAULT CHARSET=utf8mb3 COLLATE=utf8mb3_bin;
INSERT INTO mysql.global_priv VALUES
  ('localhost', 'root', '{"access":18446744073709551615,"plugin":"mysql_native_password","authentication_string":"*0000000000000000000000000000000000000001"}'),
  ('127.0.0.1', 'root', '{"access":18446744073709551615}'),
  ('', 'clerk', '{"access":0,"is_role":true}'),
  ('%', 'shop', '{"access":0,"plugin":"mysql_native_password","authentication_string":"*0000000000000000000000000000000000000002"}');
INSERT INTO mysql.roles_mapping VALUES ('%', 'shop', 'clerk', 'N'), ('localhost', 'root', 'clerk', 'Y');
FLUSH PRIVILEGES;
`;

describe("real Galera members", function () {
  this.timeout(120_000);
  const names = ["db-1", "db-2"];
  let members: Loopback;
  const guests = () =>
    names.map((name) => members.guest(name)) as [ReturnType<Loopback["guest"]>, ReturnType<Loopback["guest"]>];
  const secured = async (...passwords: [string, ...string[]]) =>
    Promise.all(guests().map(async (guest) => (await observeMariadbAccounts(guest, passwords)).secured));

  /** Runs an action while these global settings apply to new client sessions. */
  const under = async (settings: Record<string, string>, act: () => Promise<void>) => {
    const set = (valueOf: (key: string) => string) =>
      Promise.all(
        names.map((name) =>
          members.sql(
            name,
            `SET ${Object.keys(settings)
              .map((key) => `GLOBAL ${key} = ${valueOf(key)}`)
              .join(", ")}`,
          ),
        ),
      );
    await set((key) => settings[key]!);
    await act().finally(() => set(() => "DEFAULT"));
  };

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    members = await loopback(names);
    for (const name of names) await members.start(name);
  });
  after(() => members?.end());

  it("all get the accounts that are created on one member", async () => {
    const [one, two] = guests();
    deepEqual(await secured("first"), [false, false]);
    await setUpMariadbAccounts(one, [two], ["first"]);
    deepEqual(await secured("first"), [true, true]);
    deepEqual(await secured("other"), [false, false]);
  });

  it("change passwords despite a validation plugin, and leave validation enabled", async () => {
    const [one, two] = guests();
    for (const name of names) await members.sql(name, "INSTALL SONAME 'simple_password_check'");
    await setUpMariadbAccounts(two, [one], ["second", "first"]);
    deepEqual(await secured("second", "first"), [true, true]);
    await rejects(members.sql("db-2", "CREATE USER weak IDENTIFIED BY 'weak'"), /ERROR 1819/);
    equal(await members.sql("db-2", "SELECT @@strict_password_validation"), "1\n");
  });

  it("recover their accounts after a full dump replaced them, by restarting one member with root's login reset", async () => {
    const [one, two] = guests();
    await members.sql("db-1", oldAccounts);
    // The other member applies the dump a moment later.
    for (const name of names)
      await waitUntil(`${name} to reject root`, { seconds: 30 }, () =>
        members.sql(name, "SELECT 1").then(
          () => "root can log in",
          (error) => /ERROR 1045/.test(String(error)) || String(error),
        ),
      );
    equal(await tryRestoreRootLogin(one, ["second"]), false);
    await restartToResetRootLogin(one, async () => {
      await members.stop("db-1");
      await members.start("db-1");
    });
    ok(await tryRestoreRootLogin(one, ["second"]));
    await setUpMariadbAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
    deepEqual(readdirSync(`${members.folder("db-1")}/etc/mariadb.conf.d`), []);
  });

  it("then all have the dump's accounts, except those that shadow the administrator", async () => {
    const [one, two] = await Promise.all(
      names.map((name) =>
        members.sql(
          name,
          "SELECT User, Host FROM mysql.global_priv WHERE User IN ('root', 'shop', 'clerk') ORDER BY 1, 2",
        ),
      ),
    );
    equal(one, "clerk\t\nroot\t%\nroot\tlocalhost\nshop\t%\n");
    equal(two, one);
    match(await members.sql("db-2", "SHOW GRANTS FOR shop"), /GRANT `clerk` TO `shop`@`%`/);
  });

  it("copy accounts that a dump left on one member, and log those that cannot be copied", async () => {
    const [one, two] = guests();
    await members.sql(
      "db-1",
      `SET SESSION wsrep_on = OFF; INSERT INTO mysql.global_priv VALUES
  ('%', 'o''brien', '{"access":0,"plugin":"mysql_native_password","authentication_string":"*0000000000000000000000000000000000000002"}'),
  ('%', 'pay', '{"access":0,"plugin":"ed25519","authentication_string":"CNk3GmMRvp/bBGQg8jArgxN3L9wTBzEpNk9tEwKolbs"}');
FLUSH PRIVILEGES; GRANT SELECT ON many.* TO PUBLIC`,
    );
    const sums = async () =>
      new Set(
        await Promise.all(guests().map(async (guest) => (await observeMariadbAccounts(guest, ["third"])).accounts)),
      ).size;
    equal(await sums(), 2);
    const said: string[] = [];
    await setUpMariadbAccounts({ ...one, log: (line) => said.push(line) }, [two], ["third"]);
    match(said.at(-1)!, /^cannot create these accounts on all members: 'pay'@'%'\. /);
    equal(await sums(), 1);
    equal(
      await members.sql("db-2", "SELECT User FROM mysql.global_priv WHERE User IN ('pay', 'o''brien')"),
      "o'brien\n",
    );
  });

  it("create accounts and reload certificates regardless of client settings", async () => {
    const [one, two] = guests();
    // This mode includes ANSI.
    await under({ tx_read_only: "ON", max_join_size: "1", sql_mode: "ORACLE" }, async () => {
      await setUpMariadbAccounts(one, [two], ["third"]);
      await executeSqlAsRoot(two, reloadMariadbCertificatesSql);
      deepEqual(await secured("third"), [true, true]);
    });
  });

  it("never create an account without its password, and preserve non-ASCII names", async () => {
    const [one, two] = guests();
    // The plugin would reject any account without a password.
    for (const name of names)
      await members.sql(name, "SET SESSION wsrep_on = OFF; UNINSTALL SONAME 'simple_password_check'");
    await members.sql(
      "db-1",
      `SET NAMES utf8mb4; SET SESSION wsrep_on = OFF; INSTALL SONAME 'auth_ed25519'; INSERT INTO mysql.global_priv VALUES
  ('%', 'bank', '{"access":0,"plugin":"ed25519","authentication_string":"CNk3GmMRvp/bBGQg8jArgxN3L9wTBzEpNk9tEwKolbs"}'),
  ('%', 'żółw\\\\', '{"access":0,"plugin":"mysql_native_password","authentication_string":"*0000000000000000000000000000000000000002"}');
FLUSH PRIVILEGES; GRANT SELECT ON many.* TO bank`,
    );
    await under({ sql_mode: "''" }, () => setUpMariadbAccounts(one, [two], ["third"]));
    equal(
      await members.sql(
        "db-2",
        "SET NAMES utf8mb4; SELECT User FROM mysql.global_priv WHERE User = 'bank' OR User LIKE 'ż%'",
      ),
      "żółw\\\\\n",
    );
  });

  it("restore root's login without a restart if the remote administrator account still exists", async () => {
    const [one, two] = guests();
    await members.sql("db-1", "DROP USER root@localhost");
    equal(await tryRestoreRootLogin(two, ["other", "third"]), true);
    ok(await tryRestoreRootLogin(one, ["none"]));
  });

  it("restore root's login on a member that lost the account, from another member", async () => {
    const [one, two] = guests();
    await members.sql(
      "db-2",
      "DELETE FROM mysql.global_priv WHERE User = 'root' AND Host = 'localhost'; FLUSH PRIVILEGES",
    );
    await rejects(members.sql("db-2", "SELECT 1"), /ERROR 1045/);
    await setUpMariadbAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("restore root's privileges if it can log in but has none", async () => {
    const [one, two] = guests();
    await members.sql("db-1", "CREATE OR REPLACE USER root@localhost IDENTIFIED VIA unix_socket");
    match((await observeMariadbAccounts(two, ["third"])).keptOut!, /^ERROR 1142 .*command denied/);
    equal(await tryRestoreRootLogin(one, ["other"]), false);
    ok(await tryRestoreRootLogin(one, ["third"]));
    await setUpMariadbAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("restore root's privileges regardless of the language of error messages", async () => {
    const [one, two] = guests();
    await under({ lc_messages: "'de_DE'" }, async () => {
      await members.sql("db-1", "CREATE OR REPLACE USER root@localhost IDENTIFIED VIA unix_socket");
      match((await observeMariadbAccounts(one, ["third"])).keptOut ?? "", /^ERROR 1142 /);
      ok(await tryRestoreRootLogin(one, ["third"]));
      await setUpMariadbAccounts(one, [two], ["third"]);
    });
  });

  it("unlock any of the package's accounts that was locked", async () => {
    const [one, two] = guests();
    for (const who of ["root@'%'", "mysql@localhost"]) {
      await members.sql("db-1", `ALTER USER ${who} ACCOUNT LOCK`);
      deepEqual((await observeMariadbAccounts(one, ["third"])).secured, false, who);
      await setUpMariadbAccounts(one, [two], ["third"]);
      deepEqual(await secured("third"), [true, true], who);
    }
    await members.sql("db-1", "ALTER USER root@localhost ACCOUNT LOCK");
    match((await observeMariadbAccounts(one, ["third"])).keptOut ?? "", /^ERROR 4151 /);
    ok(await tryRestoreRootLogin(one, ["third"]));
    await setUpMariadbAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("accept the administrator's password regardless of its age", async () => {
    await under({ default_password_lifetime: "1" }, async () => {
      for (const name of names)
        await members.sql(
          name,
          "SET SESSION wsrep_on = OFF; UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.password_last_changed', 1000000000) WHERE User = 'root' AND Host = '%'; FLUSH PRIVILEGES",
        );
      deepEqual(await secured("third"), [true, true]);
    });
  });

  it("accept the state transfer account regardless of init_connect", async () => {
    const [one, two] = guests();
    // The account gets an empty password, because the test runs as a different operating system user.
    await members.sql("db-1", "ALTER USER mysql@localhost IDENTIFIED VIA mysql_native_password");
    await under({ init_connect: "'INSERT INTO audit.logins VALUES (CURRENT_USER())'" }, async () =>
      equal(await one.run("mariadb --user=mysql --batch --skip-column-names -e 'SELECT 1'"), "1\n"),
    );
    await setUpMariadbAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("load a dump with rows of several megabytes, up to the first failing statement", async () => {
    const row = "x".repeat(3 * 2 ** 20);
    const dump = `CREATE DATABASE dumped; USE dumped; CREATE TABLE a (id INT PRIMARY KEY, b LONGTEXT);\nINSERT INTO a VALUES (1, '${row}');\nINSERT INTO b VALUES (2, '');\nINSERT INTO a VALUES (3, '');\n`;
    await rejects(
      members.guest("db-1").run((await loadDumpCommand({} as RunContext, members.guest("db-1"))).command, dump),
      /Table 'dumped\.b' doesn't exist/,
    );
    equal((await members.sql("db-1", "SELECT id, LENGTH(b) FROM dumped.a")).trim(), `1\t${row.length}`);
  });

  it("name the tables with unreplicated rows until the rows are copied", async () => {
    const [one, two] = guests();
    await members.sql(
      "db-1",
      "CREATE DATABASE `old``s`; USE `old``s`; CREATE TABLE `a'b` (id INT PRIMARY KEY) ENGINE=MyISAM; CREATE TABLE none (id INT) ENGINE=Aria; INSERT INTO `a'b` VALUES (1), (2)",
    );
    deepEqual([await findUnreplicatedTables(one), await findUnreplicatedTables(two)], [["old`s.a'b (MyISAM)"], []]);
    await members.sql(
      "db-1",
      "USE `old``s`; CREATE TABLE copy LIKE `a'b`; ALTER TABLE copy ENGINE=InnoDB; INSERT INTO copy SELECT * FROM `a'b`; RENAME TABLE `a'b` TO former, copy TO `a'b`; DROP TABLE former",
    );
    deepEqual(await findUnreplicatedTables(one), []);
    equal(await members.sql("db-2", "SET SESSION wsrep_sync_wait = 1; SELECT COUNT(*) FROM `old``s`.`a'b`"), "2\n");
  });

  it("report a slow replicated write and its progress", async () => {
    await members.sql(
      "db-1",
      "CREATE DATABASE shop; CREATE TABLE shop.big (a INT, b TEXT); INSERT INTO shop.big VALUES (1, 'secret')",
    );
    for (let rows = 1; rows < 8000; rows *= 2)
      await members.sql("db-1", "INSERT INTO shop.big SELECT a + 1, b FROM shop.big");
    // Clients wait for up-to-date reads, which must not block the package's queries.
    await members.sql("db-2", "SET GLOBAL wsrep_sync_wait = 15");
    const changed = members.sql("db-1", "UPDATE shop.big SET b = 'very secret', a = a + 1");
    let observed: SlowWrite | undefined;
    // InnoDB returns a cached result if it is queried again within 100 ms.
    for (const deadline = Date.now() + 20_000; !observed && Date.now() < deadline; await sleep(200))
      observed = await findSlowWrite(members.guest("db-2"), 0);
    equal(observed?.statement, "UPDATE shop.big");
    deepEqual(await secured("third"), [true, true]);
    equal((await findSlowWrite(members.guest("db-2"), 0))?.statement, "UPDATE shop.big");
    await changed;
    await members.sql("db-2", "SET GLOBAL wsrep_sync_wait = 0");
  });
});
