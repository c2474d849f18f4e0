import { escapeMariadbValue } from "../../../member/template";

/** The options that are boolean in both MariaDB 10.11 and 11.8. They are on when given without a value. */
const booleanOptions = new Set(
  `
  allow_suspicious_udfs aria_encrypt_tables aria_page_checksum automatic_sp_privileges big_tables
  binlog_alter_two_phase binlog_annotate_row_events binlog_direct_non_transactional_updates binlog_gtid_index
  binlog_legacy_event_pos binlog_optimize_thread_scheduling character_set_client_handshake column_compression_zlib_wrap
  core_file disconnect_on_expired_password encrypt_binlog encrypt_tmp_disk_tables encrypt_tmp_files
  explicit_defaults_for_timestamp external_locking flush general_log gtid_ignore_duplicates gtid_strict_mode
  innodb_adaptive_flushing innodb_adaptive_hash_index innodb_alter_copy_bulk innodb_buffer_pool_dump_at_shutdown
  innodb_buffer_pool_in_core_dump innodb_buffer_pool_load_at_startup innodb_cmp_per_index_enabled
  innodb_compression_default innodb_data_file_buffering innodb_data_file_write_through innodb_deadlock_detect
  innodb_defragment innodb_disable_sort_file_cache innodb_encrypt_log innodb_encrypt_temporary_tables
  innodb_file_per_table innodb_flush_sync innodb_force_primary_key innodb_ft_enable_diag_print
  innodb_ft_enable_stopword innodb_immediate_scrub_data_uncompressed innodb_log_file_buffering innodb_log_file_mmap
  innodb_log_file_write_through innodb_numa_interleave innodb_optimize_fulltext_only
  innodb_prefix_index_cluster_optimization innodb_print_all_deadlocks innodb_random_read_ahead innodb_read_only
  innodb_read_only_compressed innodb_rollback_on_timeout innodb_snapshot_isolation innodb_stats_auto_recalc
  innodb_stats_include_delete_marked innodb_stats_on_metadata innodb_stats_persistent innodb_stats_traditional
  innodb_status_file innodb_status_output innodb_status_output_locks innodb_strict_mode innodb_table_locks
  innodb_undo_log_truncate innodb_use_atomic_writes innodb_use_native_aio keep_files_on_create large_pages local_infile
  log_bin_compress log_bin_trust_function_creators log_queries_not_using_indexes log_slave_updates
  log_slow_admin_statements log_slow_query log_slow_slave_statements low_priority_updates master_verify_checksum memlock
  myisam_use_mmap mysql56_temporal_format old old_passwords performance_schema query_cache_strip_comments
  query_cache_wlock_invalidate read_only relay_log_purge relay_log_recovery replicate_annotate_row_events
  require_secure_transport rpl_semi_sync_master_enabled rpl_semi_sync_master_wait_no_slave
  rpl_semi_sync_slave_delay_master rpl_semi_sync_slave_enabled safe_user_create secure_auth server_audit_logging
  session_track_schema session_track_state_change skip_name_resolve skip_show_database skip_slave_start
  slave_compressed_protocol slave_sql_verify_checksum slow_query_log sql_safe_updates stack_trace standard_compliant_cte
  strict_password_validation symbolic_links sysdate_is_now system_versioning_insert_history tcp_nodelay
  thread_pool_dedicated_listener thread_pool_exact_stats userstat wsrep_auto_increment_control wsrep_causal_reads
  wsrep_load_data_splitting wsrep_log_conflicts wsrep_restart_slave wsrep_slave_uk_checks
`
    .trim()
    .split(/\s+/),
);

/** Options that work as on/off switches but do not accept the value `true`. MariaDB rejects it or reads it as 0. */
const optionsWithoutTrue = new Set(
  `
  delay_key_write event_scheduler innodb_doublewrite innodb_encrypt_tables innodb_fast_shutdown
  innodb_flush_log_at_trx_commit innodb_flush_neighbors log_warnings lower_case_table_names query_cache_type sync_binlog
  wsrep_sync_wait
`
    .trim()
    .split(/\s+/),
);

/**
 * The lines that enable `log_bin` and `log_error` when the user sets them to `true` or `ON`. MariaDB would take that
 * word as a file name. The binary log's default name is given explicitly, to avoid a warning at every start.
 */
const fileOptionOnLines = new Map([
  ["log_bin", 'log_bin = "mysqld-bin"'],
  ["log_error", "log_error"],
]);

/**
 * Matches the first prefix of an option name, such as `skip_` in `skip_slow_query_log`. A name can have several
 * prefixes. All except `loose_` change the option's meaning.
 */
const prefixes = /^(?:(loose)_|(skip|disable|enable|maximum|autoset)_)/;

/** Normalizes an option name as MariaDB does: lower case, with underscores instead of dashes. */
export const normalizeOptionName = (option: string): string => option.toLowerCase().replaceAll("-", "_");

/**
 * Checks whether an option belongs to a MySQL component, such as `validate_password.policy`. Galera's provider options
 * have a dot too, but belong in `wsrep_provider_options`.
 */
export const isComponentOption = (option: string): boolean =>
  /^(?!(cert|evs|gcache|gcomm|gcs|gmcast|ist|pc|protonet|repl|socket)\.)\w+\./.test(optionNameWithoutPrefixes(option));

/**
 * Returns the name of the setting that an option controls, without prefixes. For example, `skip_slow_query_log` turns
 * off `slow_query_log`, whereas `skip_name_resolve` is an option in its own right.
 */
export function optionNameWithoutPrefixes(option: string): string {
  const name = normalizeOptionName(option);
  const [prefix = "", loose] = prefixes.exec(name) ?? [];
  if (prefix === "" || (loose === undefined && booleanOptions.has(name))) return name;
  return optionNameWithoutPrefixes(name.slice(prefix.length));
}

/** Removes the quotes around a whole value, which users may write as they would in an options file. */
export const stripQuotes = (value: string): string => /^\s*(["'])((?:(?!\1)[^])*)\1\s*$/.exec(value)?.[2] ?? value;

/** Returns an options file line that sets an option to the value verbatim. */
export const verbatimOptionLine = (option: string, value: string | number | boolean): string =>
  `${option} = ${escapeMariadbValue(value)}`;

/**
 * Formats a user's setting as a line of an options file. A value that MariaDB would misread is translated: for example,
 * `sync_binlog: true` becomes 1.
 */
export function formatSettingLine(option: string, value: string | number | boolean): string {
  const name = optionNameWithoutPrefixes(option);
  const hasPrefix = name !== normalizeOptionName(option);
  // The server knows a component's options only once the component is installed, which a new member's is not.
  if (isComponentOption(option) && !hasPrefix) return verbatimOptionLine(`loose_${option}`, value);
  const text = stripQuotes(String(value));
  const line = hasPrefix ? undefined : fileOptionLine(name, text);
  if (line !== undefined) return line;
  if (text === "" && (booleanOptions.has(name) || hasPrefix)) return option;
  return verbatimOptionLine(option, unsupportedBooleans(name).test(text) ? Number(onPattern.test(text)) : text);
}

const onPattern = /^(true|on|yes|1)$/i;
const offPattern = /^(false|off|no|0)$/i;

/** Returns the line that turns an option on or off, for options whose value is a file name. */
function fileOptionLine(name: string, text: string): string | undefined {
  if (onPattern.test(text) || text === "") return fileOptionOnLines.get(name);
  return fileOptionOnLines.has(name) && offPattern.test(text) ? `skip_${name}` : undefined;
}

/** Returns a pattern for the spellings of a boolean, such as `true` or `yes`, that MariaDB misreads for this option. */
function unsupportedBooleans(name: string): RegExp {
  if (optionsWithoutTrue.has(name)) return /^(true|false)$/i;
  return booleanOptions.has(name) ? /^(yes|no)$/i : /(?!)/;
}

/** Normalizes the spelling of an options file line, so that equivalent lines compare equal. */
export function normalizeOptionLine(line: string): string {
  const [, option = "", rest = ""] = /^([\w.-]+)(.*)$/.exec(line) ?? [];
  return `${normalizeOptionName(option).replace(/^(loose_)+/, "")}${rest}`;
}
