import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { optionsSchema } from "../../../../provider/datastores/galera/options";
import { formatSettingLine } from "../../../../provider/datastores/galera/settings/spelling";
import { parseValidationOutput } from "../../../../provider/datastores/galera/settings/validate";
import { refuseIncompatibleRelease } from "../../../../provider/datastores/galera/upgrade/compatibility";
import { cluster } from "../../../support/cluster";

const errorsOf = (configuration: object, vendor = "percona") =>
  optionsSchema
    .safeParse({ vendor, configuration })
    .error?.issues.map(({ message }) => message)
    .join("; ") ?? "";

describe("Percona's settings", () => {
  it("cannot have a dot in the file name of the binary log or its index", () => {
    match(errorsOf({ log_bin: "mysql-bin.log" }), /cannot have a dot in its file name/);
    match(errorsOf({ "log-bin-index": "/var/log/mysql/mysql-bin.index" }), /cannot have a dot in its file name/);
    equal(errorsOf({ log_bin: "/var/lib/datastore/logs.d/mysql-bin" }), "");
  });

  it("include the options of components, but not those of Galera", () => {
    equal(errorsOf({ "validate_password.policy": "STRONG" }), "");
    equal(formatSettingLine("validate_password.policy", "STRONG"), 'loose_validate_password.policy = "STRONG"');
    match(errorsOf({ "gcs.fc_limit": 256 }), /must be the name of a server option/);
    match(errorsOf({ "validate_password.policy": "STRONG" }, "mariadb"), /must be the name of a server option/);
  });

  it("are compared with Percona's defaults of the Galera options", () => {
    const configuration = { wsrep_provider_options: "evs.user_send_window=8" };
    equal(errorsOf(configuration), "");
    match(errorsOf(configuration, "mariadb"), /must not be larger than evs\.send_window/);
  });
});

describe("a Percona 8.4 release", () => {
  function joins(running: string, release: string): Promise<void> {
    const probe = async (command: string) =>
      command.includes("dpkg-query")
        ? `1:${running}-1.bookworm\n`
        : "wsrep_cluster_status\tPrimary\nwsrep_local_state_comment\tSynced\n";
    const context = cluster(["db-1", "db-2"], { vendor: "percona" }, async (name) => ({ name, probe }) as never);
    return refuseIncompatibleRelease(context, "db-2", `1:${release}-1.bookworm`);
  }

  it("is refused before 8.4.4 if a member runs 8.0.41 or later", () =>
    rejects(joins("8.0.41-32", "8.4.3-3"), /db-1 runs 8\.0\.41, and db-2 would run 8\.4\.3/));

  it("is accepted otherwise", async () => {
    await joins("8.0.40-31", "8.4.3-3");
    await joins("8.0.42-33", "8.4.10-10");
  });
});

describe("the server's warning about open files", () => {
  const warningsOf = (connections: number) =>
    parseValidationOutput(
      `[Warning] Changed limits: max_open_files: 1024  max_connections: ${connections} (was 777)  table_cache: 200 (was 2000)`,
    ).warnings.length;

  it("is logged only if it has lowered max_connections", () => deepEqual([warningsOf(594), warningsOf(777)], [1, 0]));
});
