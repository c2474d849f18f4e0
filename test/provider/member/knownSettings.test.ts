import { deepEqual, equal } from "node:assert/strict";
import { join } from "node:path";
import { datastoreByName } from "../../../provider/datastores";
import { isMisspellingOf, readKnownSettings } from "../../../provider/member/knownSettings";

const doubts = (datastore: string, settings: string[], wanted: object = {}) =>
  datastoreByName(datastore).options.unknownSettings!(settings, {
    vendor: datastore === "galera" ? "mariadb" : "redis",
    ...wanted,
  });
const refused = (datastore: string, settings: string[], wanted?: object) =>
  doubts(datastore, settings, wanted)
    .filter((each) => each.isMisspelt)
    .map(({ setting }) => setting);
const ifImageHasIt = "`pulumi up` will refuse it unless a later release or a plugin in the image provides it";

describe("the names of settings", function () {
  this.timeout(60_000);

  for (const datastore of ["galera", "redis"])
    it(`of ${datastore} never look like misspellings of each other, so a new setting is unlikely to`, () => {
      const names = [
        ...new Set(Object.values(readKnownSettings(join(__dirname, "../../../provider/datastores", datastore))).flat()),
      ];
      const spelt = (name: string) => name.replaceAll(/[-_]/g, "");
      const pairs = names.flatMap((name, index) =>
        names
          .slice(index + 1)
          .filter(
            (other) => spelt(name) !== spelt(other) && (isMisspellingOf(name, other) || isMisspellingOf(other, name)),
          )
          .map((other) => [name, other]),
      );
      deepEqual(pairs, []);
    });

  it("are refused if a letter is missing, extra, wrong or transposed, or if the separators are wrong", () => {
    const wrong = {
      max_conections: "max_connections",
      maxx_connectons: "max_connections",
      innodb_bufer_pool_seze: "innodb_buffer_pool_size",
      solw_query_log: "slow_query_log",
      maxconnections: "max_connections",
      server_audit_loging: "server_audit_logging",
    };
    for (const [setting, meant] of Object.entries(wrong))
      deepEqual(doubts("galera", [setting], { version: "10.11" }), [
        {
          setting,
          isMisspelt: true,
          why: `is not a MariaDB setting. Did you mean ${meant}? Correct the name or remove the setting`,
        },
      ]);
    deepEqual(doubts("redis", ["maxmemory_policy"]), [
      {
        setting: "maxmemory_policy",
        isMisspelt: true,
        why: "is not a Redis or Valkey setting. Did you mean maxmemory-policy? Correct the name or remove the setting",
      },
    ]);
    deepEqual(refused("redis", ["maxclient", "max-clients", "Time-Out", "tiemout"]), [
      "maxclient",
      "max-clients",
      "Time-Out",
      "tiemout",
    ]);
  });

  it("are accepted in every spelling that the server accepts", () => {
    deepEqual(
      doubts("galera", [
        "MAX-Connections",
        "max_connection",
        "skip_slow_query_log",
        "skip-name-resolve",
        "disable_log_bin",
        "enable_performance_schema",
        "maximum_max_connections",
        "autoset_open_files_limit",
        "loose_no_such_option",
        "loose-rocksdb_block_cache_size",
        "wsrep_provider_options",
        "plugin_load_add",
        "server_audit_logging",
        "innodb_buffer_pool_instances",
        "innodb_file_format",
      ]),
      [],
    );
    deepEqual(
      doubts("redis", [
        "MaxClients",
        "slave-priority",
        "replica-priority",
        "hash-max-ziplist-entries",
        "list-max-ziplist-entries",
        "server_cpulist",
      ]),
      [],
    );
  });

  it("cause only a warning if unknown, because a plugin or a later release may provide them", () => {
    deepEqual(doubts("galera", ["rocksdb_block_cache_size"], { version: "11.8" }), [
      {
        setting: "rocksdb_block_cache_size",
        isMisspelt: false,
        why: `is not a known MariaDB 11.8 setting. ${ifImageHasIt}`,
      },
    ]);
    deepEqual(doubts("redis", ["search-timeout"]), [
      { setting: "search-timeout", isMisspelt: false, why: `is not a known Redis or Valkey setting. ${ifImageHasIt}` },
    ]);
  });

  it("cause a warning if only other versions have them and the version is known", () => {
    const setting = "max_tmp_total_space_usage";
    deepEqual(doubts("galera", [setting], { version: "10.11" }), [
      {
        setting,
        isMisspelt: false,
        why: `exists in MariaDB 11.8, but is not a known MariaDB 10.11 setting. ${ifImageHasIt}`,
      },
    ]);
    for (const version of ["11.4", "11.8", undefined]) deepEqual(doubts("galera", [setting], { version }), [], version);
    equal(doubts("redis", ["import-mode"], { version: "8.0" }).length, 1);
    equal(doubts("redis", ["import-mode"], { vendor: "valkey", version: "8.1" }).length, 0);
  });
});
