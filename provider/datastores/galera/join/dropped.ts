import { optionOf, plainName } from "../settings/spelling";

/**
 * Options with which a major version does not start, though an earlier one knew them: MariaDB's `--help --verbose` of
 * both tells. What it has dropped and still reads over, such as `innodb_defragment`, is none of them.
 */
const dropped: Record<string, string[]> = {
  "11.4": ["innodb_change_buffer_max_size", "old_alter_table"],
  "11.8": ["debug_no_thread_alarm", "innodb_change_buffer_max_size", "max_tmp_tables", "old_alter_table"],
};

/**
 * Whether a major version has dropped an option. `loose_` before its name has each version read over what it does not
 * know.
 */
export const isDropped = (option: string, version: string | undefined): boolean =>
  !plainName(option).startsWith("loose_") && (dropped[version ?? ""] ?? []).includes(optionOf(option));
