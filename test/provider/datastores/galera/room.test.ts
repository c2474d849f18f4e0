import { deepEqual, equal, match, rejects } from "node:assert/strict";
import type { CertificateAuthority } from "../../../../provider/document/inputs";
import { newAuthority } from "../../../../provider/security/certificates";
import { dataPath, renderOptionsFile } from "../../../../provider/datastores/galera/settings/configuration";
import { initializeDataScript } from "../../../../provider/datastores/galera/settings/initialization";
import type { Options } from "../../../../provider/datastores/galera/options";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { prepareFoldersAndTimeZone } from "../../../../provider/datastores/galera/actions/settingPrerequisites";
import { cluster, member } from "../../../support/cluster";
import { Room } from "./room";

const log = "/var/log/mysql";
/** Settings that are fixed at initialization or need a restart to change. */
const made = { "innodb-page-size": "32K", "log-bin": true };

describe("Galera's settings on a real MariaDB", function () {
  this.timeout(120_000);
  let room: Room;
  let authority: CertificateAuthority;
  before(async function () {
    if (process.getuid!() !== 0) return this.skip();
    [room, authority] = [await Room.open(), await newAuthority("db")];
  });
  after(() => room?.end());

  const configure = async (configuration: Options["configuration"]): Promise<string[]> => {
    const before = room.said.length;
    const one = { ...cluster(["db-1"], { configuration }, async () => room.guest), authority };
    await handlersByAction.configure(one, member("db-1"));
    return room.said.slice(before).filter((line) => !line.includes("MAC address"));
  };
  const has = async (...variables: string[]) =>
    (await room.ask(`SELECT ${variables.map((name) => `@@${name}`).join(", ")}`)).split("\t");

  it("apply at the first start, including initialization options, a named time zone, and a log in a missing folder", async () => {
    const first = {
      ...made,
      default_time_zone: "Europe/Berlin",
      slow_query_log: "ON",
      slow_query_log_file: `${log}/slow.log`,
    };
    deepEqual(await configure(first), []);
    await room.guest.run(initializeDataScript(room.guest, dataPath));
    match(await room.start("--wsrep-new-cluster"), /ready for connections/);
    deepEqual(await has("innodb_page_size", "time_zone", "log_bin_basename", "sync_binlog"), [
      "32768",
      "Europe/Berlin",
      `${dataPath}/mysqld-bin`,
      "1",
    ]);
    await room.ask("SET long_query_time = 0; SELECT 'this was slow'");
    match(await room.guest.probe(`cat ${log}/slow.log`), /this was slow/);
  });

  it("are applied at runtime, including provider options, with a log's file set before the log is enabled", async () => {
    deepEqual(
      await configure({
        ...made,
        default_time_zone: "Asia/Tokyo",
        general_log: true,
        general_log_file: "/var/log/more/general.log",
        max_connections: "1K",
        innodb_io_capacity: 5000,
        innodb_io_capacity_max: 6000,
        wsrep_slave_threads: 3,
        wsrep_provider_options: "gcs.fc_limit=200",
      }),
      [],
    );
    deepEqual(
      await has(
        "time_zone",
        "general_log",
        "max_connections",
        "innodb_io_capacity",
        "slow_query_log",
        "wsrep_slave_threads",
      ),
      ["Asia/Tokyo", "1", "1024", "5000", "0", "3"],
    );
    match((await has("wsrep_provider_options"))[0]!, /gcs\.fc_limit = 200;/);
  });

  it("return to their defaults silently when removed", async () => {
    deepEqual(await configure(made), []);
    deepEqual(await has("time_zone", "general_log", "max_connections", "wsrep_slave_threads"), [
      "SYSTEM",
      "0",
      "151",
      "1",
    ]);
    match((await has("wsrep_provider_options"))[0]!, /gcs\.fc_limit = 16;/);
  });

  it("are refused by name before anything is written if a prerequisite is missing", async () => {
    await rejects(
      configure({ "log-bin": true }),
      /configuration\.innodb_page_size cannot change, because the data was initialized with the value 32768\. Revert it/,
    );
    await rejects(
      configure({ ...made, slow_query_log_file: "/nowhere/slow.log" }),
      /configuration\.slow_query_log_file: db-1 has no folder \/nowhere/,
    );
    await rejects(configure({ ...made, general_log_file: "/root/general.log" }), /configuration\.general_log_file: /);
    await rejects(
      configure({ ...made, default_time_zone: "Europe/Nowhere" }),
      /configuration\.default_time_zone: db-1 cannot load the time zone Europe\/Nowhere, because there is no such file/,
    );
    equal((await has("slow_query_log_file"))[0], "vm-slow.log".replace("vm", (await has("hostname"))[0]!));
  });

  it("are still applied if the server rejects one of them", async () => {
    await rejects(
      configure({ ...made, innodb_ft_user_stopword_table: "no/such", max_connections: 77 }),
      /innodb_ft_user_stopword_table/,
    );
    deepEqual(await has("max_connections"), ["77"]);
  });

  it("cause no warning if they belong to a manually installed plugin", async () => {
    await room.ask("INSTALL SONAME 'server_audit'");
    deepEqual(await configure({ ...made, server_audit_logging: "ON", server_audit_events: "CONNECT" }), []);
    deepEqual(await has("server_audit_logging", "server_audit_events"), ["1", "CONNECT"]);
  });

  const optionsOf = (configuration: Options["configuration"]) =>
    renderOptionsFile(cluster(["db-1"], { configuration }, async () => room.guest).spec, member("db-1"), authority);
  /** Checks the prerequisites of these settings on a new disk, while the running members use `others`. */
  const provided = async (configuration: Options["configuration"], others?: Options["configuration"]) => {
    const before = room.said.length;
    const ended = await prepareFoldersAndTimeZone(
      room.guest,
      "",
      optionsOf(configuration),
      others && optionsOf(others),
    ).then(
      () => "taken",
      (error: Error) => error.message,
    );
    return { ended, said: room.said.slice(before).join("\n") };
  };

  it("need no time zone file on a new disk if the data has the time zone", async () => {
    await room.stop();
    await room.guest.run("rm /usr/share/zoneinfo/Europe/Berlin");
    deepEqual(await provided({ default_time_zone: "Europe/Berlin" }), { ended: "taken", said: "" });
    match(
      (await provided({ default_time_zone: "Europe/Berl" })).ended,
      /db-1 is down and its data does not have the time zone Europe\/Berl yet/,
    );
  });

  it("only log a missing log folder on a new disk if the other members already use the setting", async () => {
    const slow = { slow_query_log_file: "/srv/logs/slow.log" };
    deepEqual(await provided(slow, slow), {
      ended: "taken",
      said: "configuration.slow_query_log_file: db-1 has no folder /srv/logs",
    });
    match(
      (await provided(slow, {})).ended,
      /^configuration\.slow_query_log_file: db-1 has no folder \/srv\/logs\. Change the value, or create the folder on the member/,
    );
    match(
      (await provided({ tmpdir: "/srv/tmp" }, { tmpdir: "/srv/tmp" })).ended,
      /^configuration\.tmpdir: db-1 has no folder/,
    );
    await room.start("--wsrep-new-cluster");
  });

  it("refuse a named time zone for a stopped member without time zones, because it would not start again", async () => {
    await room.ask("TRUNCATE TABLE mysql.time_zone_name");
    await room.stop();
    await rejects(
      configure({ ...made, default_time_zone: "Europe/Berlin" }),
      /configuration\.default_time_zone: db-1 is down and its data does not have the time zone Europe\/Berlin yet\. Start the member without this setting first/,
    );
  });
});
