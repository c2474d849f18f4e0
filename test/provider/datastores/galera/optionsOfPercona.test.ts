import { equal, match } from "node:assert/strict";
import { optionsSchema } from "../../../../provider/datastores/galera/options";

const refusalOf = (given: object): string =>
  (optionsSchema.safeParse({ vendor: "percona", ...given }).error?.issues ?? [])
    .map((issue) => `${issue.path.join(".")} ${(issue.code === "invalid_key" ? issue.issues[0]! : issue).message}`)
    .join("\n");

describe("the options of Percona XtraDB Cluster", () => {
  for (const [key, value, why] of [
    ["binlog_format", "MIXED", "Galera needs row-based replication"],
    ["default_storage_engine", "MyISAM", "InnoDB tables"],
    ["wsrep_replicate_myisam", "ON", "only InnoDB tables"],
    ["skip-pxc-encrypt-cluster-traffic", "", "cannot connect to each other"],
    ["pxc_maint_mode", "MAINTENANCE", "meant for a single member"],
    ["replica_skip_errors", "all", "would skip writes"],
    ["log-output", "'table'", "Use FILE"],
    ["expire_logs_days", "7", "8.4 no longer has this option"],
  ] as const)
    it(`refuse ${key} = ${value}, by name and with the reason`, () =>
      match(
        refusalOf({ version: "8.4", configuration: { [key]: value } }),
        new RegExp(`^configuration.${key} .*${why}`),
      ));

  it("refuse a version of MariaDB", () =>
    equal(refusalOf({ version: "10.11" }), 'version must be "8.0" or "8.4" with Percona, but is "10.11"'));

  it("allow what the server starts with", () => {
    for (const given of [
      { configuration: { wsrep_applier_threads: 4, log_output: "FILE,TABLE" } },
      { configuration: { log_output: "TABLE", pxc_strict_mode: "PERMISSIVE" } },
      { version: "8.0", configuration: { expire_logs_days: 7 } },
      { version: "8.4", configuration: { loose_expire_logs_days: 7 } },
      { vendor: "mariadb", configuration: { log_output: "TABLE" } },
    ])
      equal(refusalOf(given), "");
  });
});
