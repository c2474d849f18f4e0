import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { observePerconaAccounts, setUpPerconaAccounts } from "../../provider/datastores/galera/accounts/percona";
import { findSlowWrite } from "../../provider/datastores/galera/report/slowWrites";
import {
  certificateDirectory,
  dataPath,
  renderOptionsFile,
} from "../../provider/datastores/galera/settings/configuration";
import { findUnreplicatedTables } from "../../provider/datastores/galera/report/unreplicatedTables";
import { validateOptionsOnServer } from "../../provider/datastores/galera/settings/validate";
import { initializeDataScript } from "../../provider/datastores/galera/settings/initialization";
import type { Options } from "../../provider/datastores/galera/options";
import { optionsRemovedIn84 } from "../../provider/datastores/galera/vendors/perconaOptions";
import { restartToResetRootLogin } from "../../provider/datastores/galera/accounts/rootAccess";
import { settingsNeedingRestart, applyDynamicSettings } from "../../provider/datastores/galera/settings/settings";
import { prepareFoldersAndTimeZone } from "../../provider/datastores/galera/actions/settingPrerequisites";
import type { GaleraGuest } from "../../provider/datastores/galera/guest";
import { percona } from "../../provider/datastores/galera/vendors/vendor";
import { writeCertificates } from "../../provider/guest/certificates";
import { newAuthority } from "../../provider/security/certificates";
import { unpackMySql, releases } from "../../tools/mysql";
import { rootOnly } from "../devcloud/cloud";
import { Room } from "../provider/datastores/galera/room";
import { cluster, member } from "../support/cluster";

/** MySQL has all of Percona XtraDB Cluster that the provider uses, except replication. */
const vendor = {
  ...percona,
  sessionStart: percona.sessionStart.replace(", wsrep_sync_wait = 0", ""),
  validate: percona.validate.replace(" --wsrep-provider=none", ""),
};

function optionsWith(configuration: Options["configuration"] = {}): string {
  const { spec } = cluster(["db-1"], { vendor: "percona" as const, configuration }, () =>
    Promise.reject(new Error("nobody")),
  );
  return renderOptionsFile(spec, member("db-1"), { certificate: "" }).replace(/^(wsrep|pxc)_.*\n/gm, "");
}

for (const release of Object.values(releases))
  describe(`the provider's commands for Percona, run on MySQL ${release}`, function () {
    this.timeout("10m");
    let room: Room;
    let guest: GaleraGuest;

    async function restartWith(options: string): Promise<void> {
      await room.stop();
      await guest.write(vendor.optionsFile, options);
      match(await room.start(), /ready for connections/);
    }

    before(async function () {
      rootOnly(this);
      room = await Room.with(await unpackMySql(release, console.log), vendor);
      // As over SSH, the input is a pipe: Node's socket cannot be opened as /dev/stdin.
      guest = {
        ...room.guest,
        vendor,
        probe: (command, input) => room.guest.probe(`exec < <(cat)\n${command}`, input),
      };
      await guest.run(`mkdir -p ${certificateDirectory}; chown mysql /var/log/mysql`);
      const place = { folder: certificateDirectory, owner: "mysql:mysql" };
      await writeCertificates(guest, member("db-1"), { wanted: await newAuthority("db"), step: undefined }, place);
    });
    after(() => room?.end());

    it("validates options before any data exists, without creating a data directory", async () => {
      equal(await validateOptionsOnServer(guest, optionsWith()), undefined);
      match(
        (await validateOptionsOnServer(guest, optionsWith({ no_such: "1" }))) ?? "",
        /unknown variable 'no_such=1'/,
      );
      equal(await guest.probe("ls /var/lib/datastore"), "");
      deepEqual(room.said.splice(0), []);
    });

    it("initializes data that only the guest's root can log in to", async () => {
      await guest.write(vendor.optionsFile, optionsWith());
      await guest.run(initializeDataScript(guest, dataPath));
      match(await room.start(), /ready for connections/);
      equal(await room.ask("SELECT User, plugin FROM mysql.user WHERE account_locked = 'N'"), "root\tauth_socket");
      await rejects(guest.probe("runuser -u mysql -- mysql -uroot -e 'SELECT 1'"), /Access denied/);
    });

    it("keeps two passwords, and revokes the previous one", async () => {
      const [old, next] = ["old-pass-w0rd", `it's a "new" \\ one # ü`];
      const steps: [string, ...string[]][] = [[old], [next, old], [next]];
      for (const passwords of steps) {
        equal((await observePerconaAccounts(guest, passwords)).secured, false);
        await setUpPerconaAccounts(guest, passwords);
        equal((await observePerconaAccounts(guest, passwords)).secured, true);
      }
      equal((await observePerconaAccounts(guest, [old])).secured, false);
    });

    for (const [key, value] of Object.entries({
      no_such: "1",
      aria_block_size: "8K",
      max_connections: "lots",
      sql_mode: "NO_AUTO_CREATE_USER",
      innodb_flush_method: "nonsense",
      innodb_no_such: "1",
      binlog_encryption: "yes",
      character_set_server: "nonsense",
    }))
      it(`refuses ${key} = ${value} while a server is running`, async () => {
        const refusal = (await validateOptionsOnServer(guest, optionsWith({ [key]: value }))) ?? "";
        match(refusal, new RegExp(`would not start.*${value}`));
        equal(await room.ask("SELECT 1"), "1");
      });

    it("accepts the options that were removed in 8.4 only in older versions", async () => {
      for (const name of optionsRemovedIn84) {
        const refusal = (await validateOptionsOnServer(guest, optionsWith({ [name]: "1" }))) ?? "";
        equal(refusal.includes("unknown variable"), release.startsWith("8.4"), name);
      }
    });

    it("refuses a wrong option also where errors are logged to a file", async () => {
      const options = optionsWith({ log_error: "/var/log/mysql/own.log", no_such: "1" });
      match((await validateOptionsOnServer(guest, options)) ?? "", /unknown variable 'no_such=1'/);
    });

    it("applies settings live with the same result as a restart, and reverts them", async () => {
      const settings = {
        max_connections: 333,
        max_allowed_packet: "128M",
        long_query_time: "0.5",
        slow_query_log: true,
        sql_mode: "",
        transaction_isolation: "READ-COMMITTED",
        init_connect: "SET @a = 'b'",
        event_scheduler: false,
        innodb_lock_wait_timeout: 20,
        innodb_print_all_deadlocks: "yes",
        optimizer_switch: "mrr=off",
        session_track_gtids: "OWN_GTID",
        binlog_transaction_compression: true,
        binlog_expire_logs_seconds: 3600,
        collation_server: "utf8mb4_bin",
      };
      const names = Object.keys(settings);
      const values = () => room.ask(`SHOW GLOBAL VARIABLES WHERE Variable_name IN ('${names.join("', '")}')`);
      const before = await values();
      deepEqual(await settingsNeedingRestart(guest, [...names, "back_log"]), ["back_log"]);
      room.said.splice(0);
      equal(await validateOptionsOnServer(guest, optionsWith(settings)), undefined);
      await applyDynamicSettings(guest, optionsWith(), optionsWith(settings));
      const live = await values();
      match(live, /^binlog_transaction_compression\tON$/m);
      await restartWith(optionsWith(settings));
      equal(await values(), live);
      await applyDynamicSettings(guest, optionsWith(settings), optionsWith());
      equal(await values(), before);
      deepEqual(room.said, []);
    });

    it("starts with its configuration, and ignores SET PERSIST", async () => {
      await room.ask("SET PERSIST max_connections = 7");
      await restartWith(optionsWith({ max_connections: 200 }));
      equal(await room.ask("SELECT @@max_connections"), "200");
    });

    it("refuses a named time zone until the suggested command has loaded the time zones", async () => {
      const options = optionsWith({ default_time_zone: "Europe/Helsinki" });
      const provide = () => prepareFoldersAndTimeZone(guest, optionsWith(), options);
      await room.stop();
      await rejects(provide(), /its data does not have the time zone/);
      await room.start();
      const [, command = "false"] = /`(mysql_tzinfo_to_sql .*?)`/.exec(String(await provide().catch(String))) ?? [];
      await guest.run(command.replace("sudo ", ""));
      await provide();
      await room.stop();
      await provide();
      await guest.write(vendor.optionsFile, options);
      await room.start();
      equal(await room.ask("SELECT @@time_zone"), "Europe/Helsinki");
    });

    it("reports unreplicated tables, and no slow write", async () => {
      await room.ask("CREATE DATABASE shop; CREATE TABLE shop.own (i int) ENGINE=MyISAM; INSERT shop.own VALUES (1)");
      deepEqual(await findUnreplicatedTables(guest), ["shop.own (MyISAM)"]);
      equal(await findSlowWrite(guest), undefined);
    });

    it("restores root's access after a restored dump has given it a password", async () => {
      await room.ask("ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY 'unknown'");
      await rejects(room.ask("SELECT 1"), /Access denied/);
      await restartToResetRootLogin(guest, () => restartWith(optionsWith()));
      equal(await room.ask("SELECT CURRENT_USER()"), "root@localhost");
    });
  });
