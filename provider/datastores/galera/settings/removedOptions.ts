import { baseOptionName, normalizeOptionName } from "./spelling";

/**
 * The removed options that keep each major version from starting, found by comparing `--help --verbose` between
 * versions. Removed options that MariaDB merely ignores, such as `innodb_defragment`, are not listed.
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
  (removedOptions[version ?? ""] ?? []).includes(baseOptionName(option));
