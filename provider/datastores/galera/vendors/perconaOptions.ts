import { optionOf, plainName, unquoted } from "../settings/spelling";

type Configuration = Record<string, string | number | boolean>;

/** The major versions of Percona XtraDB Cluster that the package knows. */
export const versionsOfPercona = ["8.0", "8.4"];

/** Settings that the package decides, beside those that it decides for both vendors, and why. */
const ours: Record<string, string> = {
  pxc_encrypt_cluster_traffic: "members that differ in it cannot reach each other",
  pxc_maint_mode: "it is the state of one member, and would take all of them out of a proxy",
  persisted_globals_load: "`SET PERSIST` on one member would overrule `configuration`",
  replica_exec_mode: "a member would skip writes that it cannot do",
  replica_skip_errors: "a member would skip writes that it cannot do",
  auth_socket: "the package logs in by it",
  upgrade: "the server must upgrade its own tables when it gets another release",
};

/** Options of 8.0 with which MySQL 8.4 does not start (dev.mysql.com/doc/mysqld-version-reference/en/optvar-changes-8-4.html). */
export const droppedIn84 = `
  admin_ssl avoid_temporal_upgrade binlog_transaction_dependency_tracking character_set_client_handshake
  default_authentication_plugin expire_logs_days log_bin_use_v1_row_events master_info_file master_info_repository
  old_style_user_limits relay_log_info_file relay_log_info_repository show_old_temporals slave_rows_search_algorithms
  transaction_write_set_extraction
`
  .trim()
  .split(/\s+/);

/** Why Percona's server cannot have a setting of this configuration; undefined if it can. */
export function wrongInPercona(key: string, configuration: Configuration, version?: string): string | undefined {
  const name = optionOf(key);
  if (Object.hasOwn(ours, name)) return `is set by the package itself: leave it out; ${ours[name]}`;
  if (version === "8.4" && droppedIn84.includes(name) && !plainName(key).startsWith("loose_"))
    return "is no option of Percona XtraDB Cluster 8.4 any more, which would not start: leave it out";
  // docs.percona.com/percona-xtradb-cluster/8.4/strict-mode.html
  const isStrict = !/^(DISABLED|PERMISSIVE|0|1)$/i.test(valueOf("pxc_strict_mode", configuration));
  if (isStrict && name === "log_output" && /^TABLE$/i.test(valueOf(name, configuration)))
    return "cannot be TABLE while pxc_strict_mode is ENFORCING or MASTER, for the server would not start: give FILE";
  return undefined;
}

/** What a configuration says of an option, in whatever spelling; empty if nothing. */
const valueOf = (name: string, configuration: Configuration): string =>
  unquoted(String(Object.entries(configuration).findLast(([key]) => optionOf(key) === name)?.[1] ?? ""));
