import { deepEqual, equal, ok } from "node:assert/strict";
import { inspect } from "node:util";
import fc from "fast-check";
import { optionsSchema, reservedSettingReason } from "../../../../provider/datastores/galera/options";
import { validationFailuresOf, parseOrThrow } from "../../../../provider/document/inputs";

const problems = (value: object) => validationFailuresOf(optionsSchema, { vendor: "mariadb", ...value });
const refused = (key: string, value: unknown = "x") =>
  problems({ configuration: { [key]: value } }).some(({ property }) => property === `configuration.${key}`);

describe("galera options", () => {
  it("requires only the vendor", () => {
    deepEqual(parseOrThrow(optionsSchema, { vendor: "mariadb" }, "options"), { vendor: "mariadb", configuration: {} });
    deepEqual(
      validationFailuresOf(optionsSchema, {}).map(({ property }) => property),
      ["vendor"],
    );
  });

  const reserved = (reason: string) => `cannot be set, because ${reason}. Remove it`;
  const value = "must be the option's value, as a string";
  const size = 'must be a string in Galera\'s size notation, such as "512M" or "2G"';
  const version =
    'must be a major version such as "10.11", as a string. Omit it to use the version that the image\'s package sources offer';
  const noName = "must be the name of a server option as written in an option file, such as max_connections";
  const swallowed =
    "cannot contain a NUL or a line break, because the database's tools would end the value there. Write it on one line";
  const long = "must be at most 4000 bytes when quoted, to fit on one line of an option file. Shorten it";
  for (const [wrong, property, reason] of [
    [{ gcacheSize: "lots" }, "gcacheSize", size],
    [
      { version: "11.8", configuration: { "max-tmp-tables": 32 } },
      "configuration.max-tmp-tables",
      reserved("MariaDB 11.8 no longer has this option and would not start"),
    ],
    [
      { version: "11.4", configuration: { old_alter_table: "INPLACE" } },
      "configuration.old_alter_table",
      reserved("MariaDB 11.4 no longer has this option and would not start"),
    ],
    [{ gcacheSize: "2gb" }, "gcacheSize", size],
    [{ gcacheSize: "0M" }, "gcacheSize", size],
    [{ gcacheSize: 512 }, "gcacheSize", size],
    [{ vendor: "oracle" }, "vendor", 'must be "mariadb" or "percona"'],
    [{ vendor: undefined }, "vendor", 'must be "mariadb" or "percona"'],
    [{ version: "10" }, "version", version],
    [{ version: 10.11 }, "version", version],
    [
      { configuration: { wsrep_cluster_address: "gcomm://" } },
      "configuration.wsrep_cluster_address",
      reserved("the members rely on it to find each other"),
    ],
    [
      { configuration: { binlog_format: "STATEMENT" } },
      "configuration.binlog_format",
      reserved("Galera needs row-based replication"),
    ],
    [
      { configuration: { plugin_load: "server_audit" } },
      "configuration.plugin_load",
      reserved("unlike plugin_load_add, it drops the plugins that Debian's option files load"),
    ],
    [
      { configuration: { "wsrep-provider-options": "gcs.fc_limit=256; gcache.size=1G" } },
      "configuration.wsrep-provider-options",
      `contains an invalid provider option: gcache.size ${reserved("`gcacheSize` sets it")}`,
    ],
    [
      { configuration: { wsrep_provider_options: "evs.keepalive_period=PT2S" } },
      "configuration.wsrep_provider_options",
      "contains an invalid provider option: evs.keepalive_period must be at least PT0.1S, and less than a third of evs.suspect_timeout",
    ],
    [
      { configuration: { wsrep_provider_options: "evs.join_retrans_period=PT2S" } },
      "configuration.wsrep_provider_options",
      "contains an invalid provider option: evs.join_retrans_period must be at least PT0.1S, and less than a third of evs.suspect_timeout",
    ],
    [
      { configuration: { aria_block_size: "16K" } },
      "configuration.aria_block_size",
      "must be 8K, because state transfers fail with any other size",
    ],
    [
      { configuration: { "innodb-page-size": "5000" } },
      "configuration.innodb-page-size",
      "must be 4K, 8K, 16K, 32K or 64K, because the data directory cannot be initialized with any other size",
    ],
    [
      { configuration: { wsrep_provider_options: "gcs.fc_limit=lots" } },
      "configuration.wsrep_provider_options",
      'contains an invalid provider option: gcs.fc_limit cannot be "lots". Use the same format as its default, 16',
    ],
    [{ configuration: { "max connections": "5" } }, "configuration.max connections", noName],
    [{ configuration: { "max_connections\n[client]": "5" } }, "configuration.max_connections\n[client]", noName],
    [{ configuration: { max_connections: null } }, "configuration.max_connections", value],
    [{ configuration: { max_connections: { value: "5" } } }, "configuration.max_connections", value],
    [{ configuration: { init_connect: "SET @a = 1;\0" } }, "configuration.init_connect", swallowed],
    [{ configuration: { init_connect: "SET @a = 1;\n --wsrep_on=OFF" } }, "configuration.init_connect", swallowed],
    [{ configuration: { init_connect: "SET @a = 1;\nSET @b = 2" } }, "configuration.init_connect", swallowed],
    [{ configuration: { init_connect: `${"x".repeat(4080)}wsrep_on=OFF` } }, "configuration.init_connect", long],
    [{ configuration: { init_connect: '"'.repeat(2000) } }, "configuration.init_connect", long],
    [{ configuration: { ["x".repeat(81)]: "5" } }, `configuration.${"x".repeat(81)}`, noName],
    [{ configuration: "max_connections = 5" }, "configuration", "must be an object whose keys are option names"],
  ] as const)
    it(`${inspect(wrong, { breakLength: Infinity, maxStringLength: 40 })} is refused, with the argument, its rule and the way forward`, () =>
      deepEqual(problems(wrong), [{ property, reason }]));

  it("an option that does not exist is refused, not ignored", () => ok(problems({ settings: {} }).length > 0));

  it("allows common settings", () => {
    for (const key of [
      "max_connections",
      "slow-query-log",
      "innodb_buffer_pool_size",
      "innodb_flush_log_at_trx_commit",
      "skip_name_resolve",
      "loose-innodb_foo",
      "sql_mode",
      "tmpdir",
      "log_bin",
      "ssl_cipher",
      "tls_version",
      "require_secure_transport",
      "enable-local-infile",
    ])
      ok(!refused(key), key);
    for (const key of [
      "wsrep_slave_threads",
      "wsrep-sync-wait",
      "loose_wsrep_retry_autocommit",
      "plugin_load_add",
      "plugin-load-add",
      "server_audit_logging",
    ])
      ok(!refused(key, "4"), key);
    ok(!refused("wsrep_provider_options", "gcs.fc_limit=256; evs.suspect_timeout=PT10S;gcs.fc_factor=0.8"));
    // Galera's documentation recommends these for high-latency networks.
    ok(
      !refused(
        "wsrep_provider_options",
        "evs.keepalive_period = PT3S; evs.suspect_timeout = PT30S; evs.inactive_timeout = PT1M; evs.install_timeout = PT1M",
      ),
    );
    for (const value of ["utf8mb4", 500, 0.5, true, "", "SET @a = 1; -- once", "x".repeat(3998)])
      ok(!refused("max_connections", value));
  });

  it("refuses settings that filter, rewrite or skip replicated writes", () => {
    const wrong: [string, string][] = [
      ["binlog_do_db", "shop"],
      ["binlog-ignore-db", "logs"],
      ["loose_binlog_ignore_db", ""],
      ["binlog_do", "shop"],
      ["replicate_rewrite_db", "a->b"],
      ["slave_exec_mode", "IDEMPOTENT"],
      ["slave_skip_errors", "all"],
      ["slave_skip_errors", "1062"],
      ["slave_run_triggers_for_rbr", "ENFORCE"],
    ];
    for (const [key, value] of wrong) ok(refused(key, value), key);
    for (const [key, value] of [
      ["slave_exec_mode", "STRICT"],
      ["slave_skip_errors", "OFF"],
      ["slave_run_triggers_for_rbr", "YES"],
      ["binlog_row_image", "MINIMAL"],
      ["log_bin", "ON"],
    ] as const)
      ok(!refused(key, value), key);
  });

  const owned = [
    "wsrep_on",
    "wsrep_cluster_address",
    "wsrep_provider",
    "datadir",
    "port",
    "socket",
    "bind_address",
    "binlog_format",
    "default_storage_engine",
    "innodb_autoinc_lock_mode",
    "ssl_ca",
    "ssl_cert",
    "ssl_key",
    "pid_file",
    "user",
    "init_file",
    "skip_grant_tables",
  ];
  for (const key of owned) it(`refuses ${key}`, () => ok(refused(key)));

  it("refuses init_file, because its statements are not replicated", () =>
    equal(reservedSettingReason("init_file"), "its statements are not replicated, so the members would diverge"));

  it("refuses reserved settings in every spelling that MariaDB accepts", () => {
    for (const key of [
      "wsrep-on",
      "WSREP_ON",
      "Wsrep-On",
      "BIND-ADDRESS",
      "Skip-Grant-Tables",
      "loose-wsrep_on",
      "loose_wsrep_on",
      "LOOSE-WSREP-ON",
      "skip-wsrep-on",
      "disable-wsrep_on",
      "enable-wsrep-on",
      "maximum-wsrep_desync",
      "autoset-wsrep_on",
      "loose-skip-wsrep-on",
      "loose-loose-datadir",
      "loose-datadir",
      "skip-bind-address",
    ])
      ok(refused(key), key);
  });

  it("refuses settings that disable TLS or networking, or move data out of the data directory", () => {
    for (const key of [
      "skip-networking",
      "skip_networking",
      "loose-skip-networking",
      "ssl",
      "skip-ssl",
      "disable_ssl",
      "ssl_capath",
      "chroot",
      "innodb_data_home_dir",
      "innodb_data_file_path",
      "innodb_log_group_home_dir",
      "innodb_undo_directory",
    ])
      ok(refused(key), key);
  });

  it("refuses abbreviations of reserved settings, which MariaDB expands", () => {
    for (const key of [
      "datadi",
      "bind-addr",
      "ssl_k",
      "sock",
      "pid-f",
      "loose-datad",
      "skip-grant-t",
      "skip-net",
      "wsre",
    ])
      ok(refused(key), key);
  });

  it("refuses a name that contains a value, a section or a second line", () => {
    for (const key of [
      "a b",
      "a=b",
      "a\nwsrep_on",
      "[client]",
      "!include x",
      "#a",
      "a.b",
      "",
      "1a",
      "-wsrep_on",
      "--wsrep_on",
      "_wsrep_on",
    ])
      ok(refused(key), JSON.stringify(key));
  });

  it("refuses reserved settings with any prefixes, case and separators", () =>
    fc.assert(
      fc.property(
        fc.array(fc.constantFrom("loose", "skip", "disable", "enable", "maximum", "autoset"), { maxLength: 3 }),
        fc.constantFrom(...owned),
        fc.infiniteStream(fc.boolean()),
        (prefixes, name, coin) => {
          const flip = () => coin.next().value;
          const key = [...prefixes, name]
            .join("_")
            .replace(/[_a-z]/g, (letter) => (!flip() ? letter : letter === "_" ? "-" : letter.toUpperCase()));
          equal(refused(key), true, key);
        },
      ),
    ));
});
