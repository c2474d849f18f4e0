import { optionNameWithoutPrefixes } from "./spelling";

/** The name of the binary log's files in the data directory, without their numbers. */
export const binaryLogName = "datastores-bin";

/**
 * Returns the settings that make every member log all of the cluster's transactions under the same GTIDs.
 *
 * `wsrep_gtid_domain_id` must keep its default of 0. A running cluster ignores another value until its next bootstrap,
 * and its members then give the same transaction different GTIDs.
 */
export const binaryLogSettings = (member: string): Record<string, string | number> => ({
  log_bin: binaryLogName,
  log_slave_updates: "ON",
  sync_binlog: 1,
  wsrep_gtid_mode: "ON",
  // A write that Galera does not replicate must not use up one of the cluster's GTIDs.
  gtid_domain_id: 1000 + Number(/\d+$/.exec(member)?.[0] ?? 0),
  max_binlog_size: "128M",
  // The backup agent deletes logs much sooner. This limit applies if the agent does not run.
  binlog_expire_logs_seconds: 3 * 24 * 3600,
});

/** The other settings that would change the logs' names, GTIDs, lifetime or format. */
const otherConflicts = [
  ...["log_bin_index", "log_basename", "server_id", "expire_logs_days", "encrypt_binlog", "log_replica_updates"],
  ...["max_binlog_total_size", "binlog_space_limit", "slave_connections_needed_for_purge", "gtid_strict_mode"],
];

/** Checks whether a user's setting would break point-in-time recovery. */
export const conflictsWithBinaryLog = (option: string): boolean =>
  [...Object.keys(binaryLogSettings("")), ...otherConflicts].includes(optionNameWithoutPrefixes(option));
