import { equal } from "node:assert/strict";
import { optionNameWithoutPrefixes, formatSettingLine } from "../../../../provider/datastores/galera/settings/spelling";

describe("the spelling of a Galera setting", () => {
  for (const [option, value, line] of [
    ["max_connections", 500, 'max_connections = "500"'],
    ["innodb_buffer_pool_size", "1G", 'innodb_buffer_pool_size = "1G"'],
    ["slow-query-log", true, 'slow-query-log = "true"'],
    ["slow_query_log", "on", 'slow_query_log = "on"'],
    ["userstat", "yes", 'userstat = "1"'],
    ["skip-name-resolve", "", "skip-name-resolve"],
    ["skip-slow-query-log", "", "skip-slow-query-log"],
    ["local-infile", "", "local-infile"],
    ["sql_mode", "", 'sql_mode = ""'],
    ["sql_mode", "'ANSI,STRICT_TRANS_TABLES'", 'sql_mode = "ANSI,STRICT_TRANS_TABLES"'],
    ["slow_query_log_file", '"/var/log/mysql/slow.log"', 'slow_query_log_file = "/var/log/mysql/slow.log"'],
    ["ft_boolean_syntax", "'a','b'", "ft_boolean_syntax = \"'a','b'\""],
    ["log-bin", true, 'log_bin = "mysqld-bin"'],
    ["log_bin", "ON", 'log_bin = "mysqld-bin"'],
    ["log_bin", "", 'log_bin = "mysqld-bin"'],
    ["log-bin", false, "skip_log_bin"],
    ["skip-log-bin", "", "skip-log-bin"],
    ["log_bin", "/var/log/mysql/bin", 'log_bin = "/var/log/mysql/bin"'],
    ["event_scheduler", true, 'event_scheduler = "1"'],
    ["innodb_flush_log_at_trx_commit", true, 'innodb_flush_log_at_trx_commit = "1"'],
    ["query_cache_type", false, 'query_cache_type = "0"'],
    ["loose_server_audit_logging", "ON", 'loose_server_audit_logging = "ON"'],
  ] as const)
    it(`${option}: ${JSON.stringify(value)} is ${line}`, () => equal(formatSettingLine(option, value), line));

  for (const [option, name] of [
    ["Max-Connections", "max_connections"],
    ["loose-max_connections", "max_connections"],
    ["skip_name_resolve", "skip_name_resolve"],
    ["skip-slow-query-log", "slow_query_log"],
    ["loose_skip_name_resolve", "skip_name_resolve"],
    ["skip-log-bin", "log_bin"],
  ] as const)
    it(`${option} sets ${name}`, () => equal(optionNameWithoutPrefixes(option), name));
});
