import { optionNameWithoutPrefixes, normalizeOptionName, stripQuotes } from "../settings/spelling";

type Configuration = Record<string, string | number | boolean>;

/** The supported major versions of Percona XtraDB Cluster. */
export const perconaVersions = ["8.0", "8.4"];

/** The Percona-specific settings that users cannot set, each with the reason. */
const managedSettings: Record<string, string> = {
  pxc_encrypt_cluster_traffic: "members with different values cannot connect to each other",
  pxc_maint_mode: "it is meant for a single member, and would take all members out of a proxy",
  persisted_globals_load: "`SET PERSIST` on one member would override `configuration`",
  replica_exec_mode: "a member would skip writes that it cannot apply",
  replica_skip_errors: "a member would skip writes that it cannot apply",
  auth_socket: "the package uses this plugin to log in",
  upgrade: "the server must upgrade its system tables when a new release is installed",
};

/**
 * The options that MySQL 8.4 removed. It does not start if one of them is set.
 * Source: dev.mysql.com/doc/mysqld-version-reference/en/optvar-changes-8-4.html
 */
export const optionsRemovedIn84 = `
  admin_ssl avoid_temporal_upgrade binlog_transaction_dependency_tracking character_set_client_handshake
  default_authentication_plugin expire_logs_days log_bin_use_v1_row_events master_info_file master_info_repository
  old_style_user_limits relay_log_info_file relay_log_info_repository show_old_temporals slave_rows_search_algorithms
  transaction_write_set_extraction
`
  .trim()
  .split(/\s+/);

/** Returns the reason why a setting is not allowed with Percona, or undefined if it is allowed. */
export function validatePerconaSetting(
  key: string,
  configuration: Configuration,
  version?: string,
): string | undefined {
  const name = optionNameWithoutPrefixes(key);
  if (Object.hasOwn(managedSettings, name)) return `cannot be set, because ${managedSettings[name]}. Remove it`;
  if (version === "8.4" && optionsRemovedIn84.includes(name) && !normalizeOptionName(key).startsWith("loose_"))
    return "cannot be set, because Percona XtraDB Cluster 8.4 no longer has this option and would not start. Remove it";
  // docs.percona.com/percona-xtradb-cluster/8.4/limitation.html
  if (["log_bin", "log_bin_index"].includes(name) && /\.[^/]*$/.test(configuredValue(name, configuration)))
    return "cannot have a dot in its file name, because state transfers would fail. Use a name such as mysql-bin";
  // docs.percona.com/percona-xtradb-cluster/8.4/strict-mode.html
  const isStrict = !/^(DISABLED|PERMISSIVE|0|1)$/i.test(configuredValue("pxc_strict_mode", configuration));
  if (isStrict && name === "log_output" && /^TABLE$/i.test(configuredValue(name, configuration)))
    return "cannot be TABLE while pxc_strict_mode is ENFORCING or MASTER, because the server would not start. Use FILE";
  return undefined;
}

/** Returns the value of an option under any spelling of its name, or an empty string if it is not set. */
const configuredValue = (name: string, configuration: Configuration): string =>
  stripQuotes(
    String(Object.entries(configuration).findLast(([key]) => optionNameWithoutPrefixes(key) === name)?.[1] ?? ""),
  );
