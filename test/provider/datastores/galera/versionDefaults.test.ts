import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  versionDependentOptionsFile,
  alignDefaultsWithOtherMembers,
} from "../../../../provider/datastores/galera/upgrade/versionDefaults";
import { recordEvictionOnStopScript, printIfEvictedScript } from "../../../../provider/datastores/galera/join/eviction";
import { reloadMariadbCertificatesSql } from "../../../../provider/datastores/galera/settings/providerOptions";
import { applyDynamicSettings } from "../../../../provider/datastores/galera/settings/settings";
import { wsrepStatusOf } from "../../../../provider/datastores/galera/sql";
import {
  repairAndSyncSystemTables,
  offlineUpgradeScript,
  upgradeSystemTables,
  upgradeTablesOffline,
} from "../../../../provider/datastores/galera/upgrade/tables";
import type { Guest } from "../../../../provider/guest/guest";
import { cluster, member } from "../../../support/cluster";
import { Versions } from "./versions";

const members = ["db-1", "db-2", "db-3"];
const collations =
  "SELECT TABLE_NAME, COLUMN_NAME, COLLATION_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'shop' AND COLLATION_NAME IS NOT NULL ORDER BY 1, 2";
const defaults =
  "SELECT @@GLOBAL.character_set_collations, @@GLOBAL.collation_server, @@GLOBAL.innodb_snapshot_isolation";

describe("galera: defaults that all members must share", () => {
  it("are written as settings, with an empty string for no value and ON or OFF for booleans", async () => {
    const files: string[] = [];
    const guest = (name: string): Guest => ({
      name,
      log: () => undefined,
      run: async () => "",
      probe: async (command) =>
        command.includes("--help")
          ? "character-set-collations  (No default value)\ninnodb-snapshot-isolation  FALSE\n"
          : command.includes("version=")
            ? `version=${name === "db-1" ? "10.11" : "11.8"}\n`
            : "",
      write: async (path, text) => {
        files.push(`${name} ${path}\n${text}`);
        return true;
      },
    });
    await alignDefaultsWithOtherMembers(
      cluster(["db-1", "db-2"], {}, async (name) => guest(name)),
      member("db-2"),
      false,
    );
    deepEqual(files, [
      `db-2 ${versionDependentOptionsFile}\n[mysqld]\ncharacter_set_collations = ""\ninnodb_snapshot_isolation = "OFF"\n`,
    ]);
  });
});

describe("galera: members of two major versions, on real servers", function () {
  this.timeout(300_000);
  let lab: Versions;
  before(async () => {
    lab = await Versions.of(members);
    await lab.sql(
      "db-1",
      "CREATE DATABASE shop; CREATE TABLE shop.history (id INT PRIMARY KEY, word VARCHAR(20)) WITH SYSTEM VERSIONING; INSERT INTO shop.history VALUES (1, 'a'), (2, 'b'), (3, 'c')",
    );
    await lab.sql(
      "db-1",
      "SET SESSION sql_mode = ''; CREATE TABLE shop.dates (id INT PRIMARY KEY, day DATE NOT NULL DEFAULT '0000-00-00') WITH SYSTEM VERSIONING; INSERT INTO shop.dates (id) VALUES (1)",
    );
    await lab.sql(
      "db-1",
      "USE shop; CREATE TABLE shop.large (id INT PRIMARY KEY, word VARCHAR(200)) WITH SYSTEM VERSIONING; INSERT INTO shop.large SELECT seq, REPEAT('a', 200) FROM seq_1_to_80000",
    );
    // Simulates rows that predate a constraint.
    await lab.sql(
      "db-1",
      "SET SESSION check_constraint_checks = OFF, system_versioning_alter_history = KEEP; ALTER TABLE shop.large ADD CONSTRAINT short CHECK (LENGTH(word) < 200)",
    );
    equal(await same("SELECT COUNT(*) FROM shop.large"), "80000\n");
  });
  after(() => lab?.end());

  /** Runs a query on all members, checks that the results are equal, and returns the result. */
  const same = async (query: string): Promise<string> => {
    const answers = await Promise.all(
      members.map((name) => lab.sql(name, `SET SESSION wsrep_sync_wait = 15; ${query}`)),
    );
    deepEqual(
      answers,
      answers.map(() => answers[0]),
    );
    return answers[0]!;
  };
  const inOldTables = "SELECT * FROM shop.history ORDER BY id";
  const install = async (name: string) => {
    // A member that has just rejoined can serve only the writes made since then.
    await lab.sql(name, "CREATE DATABASE IF NOT EXISTS shop;".repeat(5));
    await lab.stop(name);
    await lab.install(name, "11.8");
    await alignDefaultsWithOtherMembers(lab.cluster, member(name), false);
  };
  const hop = async (name: string) => {
    await install(name);
    await lab.guest(name).run(offlineUpgradeScript);
    await lab.start(name);
  };
  /** Creates tables with the server's default collations, through one member. */
  const define = (name: string, table: string) =>
    lab.sql(
      name,
      `USE shop;
CREATE TABLE ${table} (id INT PRIMARY KEY, word VARCHAR(20) CHARACTER SET utf8mb4, UNIQUE (word));
CREATE TABLE ${table}_like (id INT PRIMARY KEY, word VARCHAR(20)) CHARACTER SET utf8mb3;
CREATE TABLE ${table}_converted (id INT PRIMARY KEY, word VARCHAR(20) CHARACTER SET latin1);
ALTER TABLE ${table}_converted CONVERT TO CHARACTER SET utf8mb4`,
    );

  const settings = "/etc/mysql/mariadb.conf.d/99-datastore.cnf";
  const upgradedTo = (name: string) =>
    lab.guest(name).probe("cat /var/lib/datastore/mysql/mariadb_upgrade_info 2>/dev/null || true");

  it("name a table that has no space for the upgrade's copy, and do not record the upgrade", async () => {
    await install("db-2");
    await rejects(
      lab.guest("db-2").run(`ulimit -f 16000; trap '' XFSZ; ${offlineUpgradeScript}`),
      /still of the former version: shop\.large \| Failed to ALTER TABLE `shop`\.`large` FORCE \| Error: The table 'large' is full/,
    );
    equal(await upgradedTo("db-2"), "");
  });

  it("fail the upgrade with the server's error if it rejects the login", async () => {
    const asStranger = ["mariadb", "mariadb-check"]
      .map((program) => `${program}() { command ${program} "$@" --user=stranger; }`)
      .join("\n");
    await rejects(lab.guest("db-2").run(`${asStranger}\n${offlineUpgradeScript}`), {
      stderr: /Access denied for user 'stranger'/,
    });
    equal(await upgradedTo("db-2"), "");
  });

  it("detect outdated tables on a running member, even if the upgrade is recorded", async () => {
    const db = lab.guest("db-2");
    await db.run("printf 11.8.3-MariaDB >/var/lib/datastore/mysql/mariadb_upgrade_info");
    await lab.start("db-2");
    await rejects(
      upgradeSystemTables(db),
      /^Error: cannot upgrade the tables of db-2: still of the former version: shop\.large\. Way forward: run `sudo systemctl stop mariadb` on db-2/,
    );
    await lab.stop("db-2");
  });

  it("keep all rows in an upgrade before the join, despite client limits and violated constraints", async () => {
    const db = lab.guest("db-2");
    await db.write(
      settings,
      "[mysqld]\nmax_statement_time = 0.1\nmax_allowed_packet = 1024\ntransaction_read_only = ON\nsql_mode = TRADITIONAL\n",
    );
    equal(await upgradeTablesOffline(db), true);
    await db.write(settings, "");
    match(await upgradedTo("db-2"), /^11\.8\./);
    equal(await upgradeTablesOffline(db), false);
    await lab.start("db-2");
    equal(await same("SELECT COUNT(*) FROM shop.large"), "80000\n");
    equal(await same("SELECT * FROM shop.dates"), "1\t0000-00-00\n");
    await upgradeSystemTables(db);
    await lab.sql("db-1", "DROP TABLE shop.large");
  });

  /** Stops db-2, and damages its system tables as a power loss just after `mariadb-upgrade` would. */
  const tear = async () => {
    await lab.stop("db-2");
    await lab
      .guest("db-2")
      .run("truncate -s 0 /var/lib/datastore/mysql/mysql/{help_*,{table,column,index}_stats}.MA[ID]");
  };
  const damaged = () => lab.guest("db-2").probe("mariadb-check --silent mysql 2>&1 || true");

  it("resume an upgrade after a power loss has damaged the system tables", async () => {
    await tear();
    await lab.guest("db-2").run("rm /var/lib/datastore/mysql/*_upgrade_info");
    equal(await upgradeTablesOffline(lab.guest("db-2")), true);
    await lab.start("db-2");
    equal(await damaged(), "");
  });

  it("repair damaged system tables on a running member without replicating anything", async () => {
    await tear();
    await lab.start("db-2");
    match(await damaged(), /mysql\.table_stats.*Corrupt/s);
    const position = () => same("SHOW STATUS LIKE 'wsrep_last_committed'");
    const before = await position();
    await repairAndSyncSystemTables(lab.guest("db-2"));
    equal(await damaged(), "");
    equal(await position(), before);
  });

  it("apply provider options and reload certificates at runtime in both versions", async () => {
    const options =
      '[mysqld]\nwsrep_provider_options = "gcs.fc_limit=200;evs.suspect_timeout=PT6S;cert.log_conflicts=yes;repl.max_ws_size=1073741824;gcache.keep_pages_size=64M"\n';
    for (const name of ["db-1", "db-2"]) {
      const has = (words: RegExp) => lab.sql(name, "SELECT @@wsrep_provider_options").then((all) => match(all, words));
      await applyDynamicSettings(lab.guest(name), "", options);
      await has(
        /cert\.log_conflicts = yes;.* evs\.suspect_timeout = PT6S;.* gcs\.fc_limit = 200;.* repl\.max_ws_size = 1073741824;/,
      );
      await applyDynamicSettings(lab.guest(name), options, "[mysqld]\n");
      await has(
        /cert\.log_conflicts = no;.* evs\.suspect_timeout = PT5S;.* gcs\.fc_limit = 16;.* repl\.max_ws_size = 2147483647;/,
      );
      await lab.sql(name, reloadMariadbCertificatesSql.replace("FLUSH SSL;", ""));
    }
  });

  it("use the same collations whichever member creates a table, and reject the same rows", async () => {
    await define("db-2", "words");
    await define("db-1", "others");
    ok(!/uca1400/.test(await same(collations)));
    match(
      await lab.sql("db-1", "INSERT INTO shop.words VALUES (1, 's'), (2, 'ß')").catch((error: Error) => error.message),
      /Duplicate entry/,
    );
    await lab.sql("db-2", "INSERT INTO shop.words VALUES (1, 's')");
    equal(await same("SELECT * FROM shop.words"), "1\ts\n");
  });

  it("keep system-versioned rows from the older version, and replicate changes to them both ways", async () => {
    await lab.sql("db-1", "UPDATE shop.history SET word = 'b' WHERE id = 1; DELETE FROM shop.history WHERE id = 2");
    await lab.sql("db-2", "UPDATE shop.history SET word = 'd' WHERE id = 3");
    equal(await same(inOldTables), "1\tb\n3\td\n");
    equal(await same("SELECT COUNT(*) FROM shop.history FOR SYSTEM_TIME ALL"), "5\n");
  });

  it("keep the older version's defaults until the last member is upgraded, even across a restart", async () => {
    await alignDefaultsWithOtherMembers(lab.cluster, member("db-2"), true);
    await lab.stop("db-2");
    await lab.start("db-2");
    await hop("db-3");
    await hop("db-1");
    equal(await same(defaults), "\tutf8mb4_general_ci\t0\n");
  });

  it("then get their own version's defaults without a restart, and still agree on all tables", async () => {
    await Promise.all(members.map((name) => alignDefaultsWithOtherMembers(lab.cluster, member(name), true)));
    equal(await same(defaults), "\tutf8mb4_uca1400_ai_ci\t1\n");
    for (const name of members) await define(name, `late_${name.slice(-1)}`);
    match(await same(collations), /late_1_converted\tword\tutf8mb4_general_ci/);
  });

  it("keep the new defaults after a restart", async () => {
    await lab.stop("db-3");
    await lab.start("db-3");
    equal(await same(defaults), "\tutf8mb4_uca1400_ai_ci\t1\n");
  });

  it("evict an inconsistent member, whose rows stay readable", async () => {
    await lab.sql(
      "db-1",
      "USE shop; CREATE TABLE own (id INT PRIMARY KEY, word TEXT) ENGINE=MyISAM; INSERT INTO own VALUES (1, 'a'); ALTER TABLE own ENGINE=InnoDB; UPDATE own SET word = 'b'",
    );
    const stateOf = async (name: string) => (await wsrepStatusOf(lab.guest(name)))?.local_state_comment;
    for (const deadline = Date.now() + 20_000; (await stateOf("db-1")) === "Synced" && Date.now() < deadline;)
      await sleep(200);
    deepEqual(await Promise.all(members.map(stateOf)), ["Inconsistent", "Synced", "Synced"]);
    equal(await lab.sql("db-1", "SET SESSION wsrep_dirty_reads = ON; SELECT * FROM shop.own"), "1\tb\n");
  });

  it("mark the evicted member when its unit stops, so that it does not start at boot", async () => {
    const noted = async (name: string) => {
      await lab.guest(name).run(recordEvictionOnStopScript(lab.guest(name)).text);
      return lab.guest(name).probe(printIfEvictedScript);
    };
    deepEqual(await Promise.all(members.map(noted)), ["differs\n", "", ""]);
    // A stopped server reports nothing, so the marker stays.
    await lab.stop("db-1");
    equal(await noted("db-1"), "differs\n");
  });
});
