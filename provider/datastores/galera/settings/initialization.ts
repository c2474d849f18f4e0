import { sh } from "../../../guest/shell";
import { parseByteSize } from "../requirements";
import type { Options } from "../options";
import { optionNameWithoutPrefixes, stripQuotes } from "./spelling";
import type { GaleraGuest } from "../guest";

/**
 * The options that cannot change after the data directory is initialized, with their defaults. If `innodb_page_size`
 * changes, the server cannot open the data. If `lower_case_table_names` changes, it cannot find tables whose names have
 * capital letters.
 *
 * Tests of all other InnoDB and Aria options on 10.11 and 11.8 found no more that belong here:
 * - The undo tablespace count and the checksum settings can change later.
 * - `aria_block_size` must always be the default, because `mariadb-backup` cannot copy Aria files with any other size.
 */
const immutableDefaults: Record<string, string> = { innodb_page_size: "16K", lower_case_table_names: "0" };

const spellings = Object.keys(immutableDefaults)
  .map((name) => name.replaceAll("_", "[-_]"))
  .join("|");
/** A pattern that matches the options in `immutableDefaults`, in any spelling, in the output of `my_print_defaults`. */
const immutableOptionPattern = `^--(loose[-_])*(${spellings})=`;

/**
 * Returns shell commands that initialize a new cluster's data directory. Options such as `innodb_page_size` are taken
 * from the server's option files. On MariaDB, the commands also load the time zone tables, because a server cannot
 * start with a named time zone otherwise.
 */
export const initializeDataScript = (guest: GaleraGuest, folder: string): string =>
  guest.vendor.name === "percona" ? initializePerconaScript(folder) : initializeMariadbScript(folder);

const initializeMariadbScript = (folder: string): string => sh`
lasting=$(my_print_defaults --mysqld | grep -iE ${immutableOptionPattern} || true)
more=$(mktemp)
if [ -d /usr/share/zoneinfo ] && mariadb-tzinfo-to-sql --skip-write-binlog /usr/share/zoneinfo >"$more" 2>/dev/null; then sed -i '1i USE mysql;' "$more"; else : >"$more"; fi
mariadb-install-db --no-defaults $lasting --user=mysql --datadir=${folder} --skip-test-db --auth-root-authentication-method=socket --auth-root-socket-user=root --extra-file="$more" >/dev/null
rm -f "$more"`;

/** Returns shell commands that initialize a Percona data directory, with passwordless socket login for root. */
const initializePerconaScript = (folder: string): string => sh`
lasting=$(my_print_defaults mysqld | grep -iE ${immutableOptionPattern} || true)
root=$(mktemp /run/datastores/root.XXXXXX)
printf '%s;\\n' "INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'" "ALTER USER root@localhost IDENTIFIED WITH auth_socket" >"$root"
chmod 644 "$root"
install -d -o mysql -g mysql -m 750 ${folder}
mysqld --no-defaults $lasting --initialize-insecure --user=mysql --datadir=${folder} --init-file="$root"
rm -f "$root"`;

/** Returns the normalized value of an immutable option, or its default if no value is given. */
function normalizedValue(name: string, given: string | number | boolean = immutableDefaults[name]!): string | number {
  const text = stripQuotes(String(given))
    .toLowerCase()
    .replace(/^(true|on)$/, "1")
    .replace(/^(false|off)$/, "0");
  return parseByteSize(text) ?? text;
}

/** A function that returns an option's value by name, or undefined if it is not set. */
type OptionLookup = (name: string) => string | number | boolean | undefined;

/** Returns an error message if an option that is fixed at initialization would change. */
export function checkImmutableOptions(previous: OptionLookup, desired: OptionLookup): string | undefined {
  const name = Object.keys(immutableDefaults).find(
    (each) => normalizedValue(each, previous(each)) !== normalizedValue(each, desired(each)),
  );
  return (
    name &&
    `configuration.${name} cannot change, because the data was initialized with the value ${normalizedValue(name, previous(name))}. Revert it, or create a new cluster with the new value and load the data there`
  );
}

/** Returns a function that looks up an option in a configuration, under any spelling of its name. */
const lookupIn =
  ({ configuration }: Pick<Options, "configuration">): OptionLookup =>
  (name) =>
    Object.entries(configuration).findLast(([key]) => optionNameWithoutPrefixes(key) === name)?.[1];

/** Returns the values of the options that are fixed at initialization. */
export const immutableSettingsOf = (options: Pick<Options, "configuration">): Record<string, string | number> =>
  Object.fromEntries(
    Object.keys(immutableDefaults).map((name) => [name, normalizedValue(name, lookupIn(options)(name))]),
  );

/**
 * Returns an error message if the new `configuration` changes an option that cannot change once the cluster has data,
 * such as `innodb_page_size`.
 */
export const checkImmutableSettingsUnchanged = (
  previous: Pick<Options, "configuration">,
  desired: Pick<Options, "configuration">,
): string | undefined => checkImmutableOptions(lookupIn(previous), lookupIn(desired));
