import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { RunContext } from "../../../../provider/member/runContext";
import { secureAccounts } from "../../../../provider/datastores/galera/accounts/mariadb";
import { findSlowWrite, type SlowWrite } from "../../../../provider/datastores/galera/report/slowWrites";
import { observeMariadbAccounts } from "../../../../provider/datastores/galera/accounts/logins";
import { reloadCertificatesInMariadb } from "../../../../provider/datastores/galera/settings/providerOptions";
import { findUnreplicatedTables } from "../../../../provider/datastores/galera/report/unreplicatedTables";
import { tryRestoreRootLogin, restartWithRootReset } from "../../../../provider/datastores/galera/accounts/rootAccess";
import { execute, loadDumpCommand } from "../../../../provider/datastores/galera/sql";
import { eventually } from "../../../../provider/eventually";
import { loopback, type Loopback } from "./loopback";

/**
 * What `mariadb-dump --all-databases --flush-privileges` of an old server restores of the accounts: tables replicate,
 * and what is in these does not.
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

  /** Does something while the members' clients begin with other settings. */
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

  it("have the accounts that are made on one member for all, and seen to be there", async () => {
    const [one, two] = guests();
    deepEqual(await secured("first"), [false, false]);
    await secureAccounts(one, [two], ["first"]);
    deepEqual(await secured("first"), [true, true]);
    deepEqual(await secured("other"), [false, false]);
  });

  it("have other passwords though a plugin validates them, and it does so afterwards", async () => {
    const [one, two] = guests();
    for (const name of names) await members.sql(name, "INSTALL SONAME 'simple_password_check'");
    await secureAccounts(two, [one], ["second", "first"]);
    deepEqual(await secured("second", "first"), [true, true]);
    await rejects(members.sql("db-2", "CREATE USER weak IDENTIFIED BY 'weak'"), /ERROR 1819/);
    equal(await members.sql("db-2", "SELECT @@strict_password_validation"), "1\n");
  });

  it("get their accounts back after a whole dump of another server has replaced them: one starts once with a way in, and the others get it from there", async () => {
    const [one, two] = guests();
    await members.sql("db-1", oldAccounts);
    // The other member applies the dump a moment later.
    for (const name of names)
      await eventually(`${name} to reject root`, { seconds: 30 }, () =>
        members.sql(name, "SELECT 1").then(
          () => "root can log in",
          (error) => /ERROR 1045/.test(String(error)) || String(error),
        ),
      );
    equal(await tryRestoreRootLogin(one, ["second"]), false);
    await restartWithRootReset(one, async () => {
      await members.stop("db-1");
      await members.start("db-1");
    });
    ok(await tryRestoreRootLogin(one, ["second"]));
    await secureAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
    deepEqual(readdirSync(`${members.folder("db-1")}/etc/mariadb.conf.d`), []);
  });

  it("then all have those of the dump itself, but for who stood in the administrator's way", async () => {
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

  it("have what a dump left on one of them, and are told once of what cannot be made on the others", async () => {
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
    await secureAccounts({ ...one, log: (line) => said.push(line) }, [two], ["third"]);
    match(said.at(-1)!, /^cannot create these accounts on all members: 'pay'@'%'\. /);
    equal(await sums(), 1);
    equal(
      await members.sql("db-2", "SELECT User FROM mysql.global_priv WHERE User IN ('pay', 'o''brien')"),
      "o'brien\n",
    );
  });

  it("have accounts and certificates made whatever is set for clients", async () => {
    const [one, two] = guests();
    // This mode has that of ANSI in it, too.
    await under({ tx_read_only: "ON", max_join_size: "1", sql_mode: "ORACLE" }, async () => {
      await secureAccounts(one, [two], ["third"]);
      await execute(two, reloadCertificatesInMariadb);
      deepEqual(await secured("third"), [true, true]);
    });
  });

  it("have no account without its password where one could not be made, and each name in its own letters", async () => {
    const [one, two] = guests();
    // It would let no account be without one.
    for (const name of names)
      await members.sql(name, "SET SESSION wsrep_on = OFF; UNINSTALL SONAME 'simple_password_check'");
    await members.sql(
      "db-1",
      `SET NAMES utf8mb4; SET SESSION wsrep_on = OFF; INSTALL SONAME 'auth_ed25519'; INSERT INTO mysql.global_priv VALUES
  ('%', 'bank', '{"access":0,"plugin":"ed25519","authentication_string":"CNk3GmMRvp/bBGQg8jArgxN3L9wTBzEpNk9tEwKolbs"}'),
  ('%', 'żółw\\\\', '{"access":0,"plugin":"mysql_native_password","authentication_string":"*0000000000000000000000000000000000000002"}');
FLUSH PRIVILEGES; GRANT SELECT ON many.* TO bank`,
    );
    await under({ sql_mode: "''" }, () => secureAccounts(one, [two], ["third"]));
    equal(
      await members.sql(
        "db-2",
        "SET NAMES utf8mb4; SELECT User FROM mysql.global_priv WHERE User = 'bank' OR User LIKE 'ż%'",
      ),
      "żółw\\\\\n",
    );
  });

  it("let root in again without a restart where the administrator of clients still is", async () => {
    const [one, two] = guests();
    await members.sql("db-1", "DROP USER root@localhost");
    equal(await tryRestoreRootLogin(two, ["other", "third"]), true);
    ok(await tryRestoreRootLogin(one, ["none"]));
  });

  it("let root in again on one of them that has lost its account, once another has it from the administrator of clients", async () => {
    const [one, two] = guests();
    await members.sql(
      "db-2",
      "DELETE FROM mysql.global_priv WHERE User = 'root' AND Host = 'localhost'; FLUSH PRIVILEGES",
    );
    await rejects(members.sql("db-2", "SELECT 1"), /ERROR 1045/);
    await secureAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("let root do its work again where it logs in and may do nothing", async () => {
    const [one, two] = guests();
    await members.sql("db-1", "CREATE OR REPLACE USER root@localhost IDENTIFIED VIA unix_socket");
    match((await observeMariadbAccounts(two, ["third"])).keptOut!, /^ERROR 1142 .*command denied/);
    equal(await tryRestoreRootLogin(one, ["other"]), false);
    ok(await tryRestoreRootLogin(one, ["third"]));
    await secureAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("let root do its work again in whichever language they refuse it", async () => {
    const [one, two] = guests();
    await under({ lc_messages: "'de_DE'" }, async () => {
      await members.sql("db-1", "CREATE OR REPLACE USER root@localhost IDENTIFIED VIA unix_socket");
      match((await observeMariadbAccounts(one, ["third"])).keptOut ?? "", /^ERROR 1142 /);
      ok(await tryRestoreRootLogin(one, ["third"]));
      await secureAccounts(one, [two], ["third"]);
    });
  });

  it("unlock the package's own accounts, whichever of them somebody has locked", async () => {
    const [one, two] = guests();
    for (const who of ["root@'%'", "mysql@localhost"]) {
      await members.sql("db-1", `ALTER USER ${who} ACCOUNT LOCK`);
      deepEqual((await observeMariadbAccounts(one, ["third"])).secured, false, who);
      await secureAccounts(one, [two], ["third"]);
      deepEqual(await secured("third"), [true, true], who);
    }
    await members.sql("db-1", "ALTER USER root@localhost ACCOUNT LOCK");
    match((await observeMariadbAccounts(one, ["third"])).keptOut ?? "", /^ERROR 4151 /);
    ok(await tryRestoreRootLogin(one, ["third"]));
    await secureAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("let the administrator in however long ago the password was given", async () => {
    await under({ default_password_lifetime: "1" }, async () => {
      for (const name of names)
        await members.sql(
          name,
          "SET SESSION wsrep_on = OFF; UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.password_last_changed', 1000000000) WHERE User = 'root' AND Host = '%'; FLUSH PRIVILEGES",
        );
      deepEqual(await secured("third"), [true, true]);
    });
  });

  it("let in who copies their data, whatever each client has to do first", async () => {
    const [one, two] = guests();
    // As its password it gets none: here its operating-system user is another one.
    await members.sql("db-1", "ALTER USER mysql@localhost IDENTIFIED VIA mysql_native_password");
    await under({ init_connect: "'INSERT INTO audit.logins VALUES (CURRENT_USER())'" }, async () =>
      equal(await one.run("mariadb --user=mysql --batch --skip-column-names -e 'SELECT 1'"), "1\n"),
    );
    await secureAccounts(one, [two], ["third"]);
    deepEqual(await secured("third"), [true, true]);
  });

  it("do what a dump says, rows of megabytes among it, up to the first statement that fails", async () => {
    const row = "x".repeat(3 * 2 ** 20);
    const dump = `CREATE DATABASE dumped; USE dumped; CREATE TABLE a (id INT PRIMARY KEY, b LONGTEXT);\nINSERT INTO a VALUES (1, '${row}');\nINSERT INTO b VALUES (2, '');\nINSERT INTO a VALUES (3, '');\n`;
    await rejects(
      members.guest("db-1").run((await loadDumpCommand({} as RunContext, members.guest("db-1"))).command, dump),
      /Table 'dumped\.b' doesn't exist/,
    );
    equal((await members.sql("db-1", "SELECT id, LENGTH(b) FROM dumped.a")).trim(), `1\t${row.length}`);
  });

  it("name the tables whose rows one of them alone has, until these are copied", async () => {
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

  it("tell which write of another holds them up, and how far it is", async () => {
    await members.sql(
      "db-1",
      "CREATE DATABASE shop; CREATE TABLE shop.big (a INT, b TEXT); INSERT INTO shop.big VALUES (1, 'secret')",
    );
    for (let rows = 1; rows < 8000; rows *= 2)
      await members.sql("db-1", "INSERT INTO shop.big SELECT a + 1, b FROM shop.big");
    // Clients read only what is up to date, and the package reads all the same.
    await members.sql("db-2", "SET GLOBAL wsrep_sync_wait = 15");
    const changed = members.sql("db-1", "UPDATE shop.big SET b = 'very secret', a = a + 1");
    let observed: SlowWrite | undefined;
    // Who asks again within 100 ms is told by InnoDB what it told before.
    for (const deadline = Date.now() + 20_000; !observed && Date.now() < deadline; await sleep(200))
      observed = await findSlowWrite(members.guest("db-2"), 0);
    equal(observed?.statement, "UPDATE shop.big");
    deepEqual(await secured("third"), [true, true]);
    equal((await findSlowWrite(members.guest("db-2"), 0))?.statement, "UPDATE shop.big");
    await changed;
    await members.sql("db-2", "SET GLOBAL wsrep_sync_wait = 0");
  });
});
