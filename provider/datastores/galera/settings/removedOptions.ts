import { optionNameWithoutPrefixes, normalizeOptionName } from "./spelling";

/**
 * For each major version of MariaDB, the removed options that prevent the server from starting. They were found by
 * comparing `--help --verbose` between versions. Removed options that MariaDB merely ignores are not listed.
 */
const removedOptions: Record<string, string[]> = {
  "11.4": ["innodb_change_buffer_max_size", "old_alter_table"],
  "11.8": ["debug_no_thread_alarm", "innodb_change_buffer_max_size", "max_tmp_tables", "old_alter_table"],
};

/**
 * Checks whether an option would keep a major version from starting because it was removed. Options with the `loose_`
 * prefix never do, because the server ignores them if they are unknown.
 */
export const isRemovedOption = (option: string, version: string | undefined): boolean =>
  !normalizeOptionName(option).startsWith("loose_") &&
  (removedOptions[version ?? ""] ?? []).includes(optionNameWithoutPrefixes(option));
