import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { bytesOf } from "../requirements";
import type { Options } from "../options";
import { optionOf, unquoted } from "./spelling";
import { vendorOf } from "../vendors/vendor";

/**
 * Options that count when data are first made, with what they are without a word. Other values do not open the data,
 * but for `lower_case_table_names`, with which tables whose names have capitals are no longer found. Tried on 10.11 and
 * 11.8 with all options of InnoDB and Aria: the number of undo tablespaces and the checksums may change later. Aria's
 * block size cannot be another at all: `mariadb-backup` does not copy its files then.
 */
const standards: Record<string, string> = { innodb_page_size: "16K", lower_case_table_names: "0" };

const spellings = Object.keys(standards)
  .map((name) => name.replaceAll("_", "[-_]"))
  .join("|");
/** How such an option looks on the command line that MariaDB makes of its options files. */
const inAnySpelling = `^--(loose[-_])*(${spellings})=`;

/**
 * Shell commands that make the first data of a cluster in a folder, with the options that count only then, as the
 * server is to read them at each start, and with the names of time zones: without them it does not start with one of
 * these names.
 */
export const makeData = (guest: Guest, folder: string): string =>
  vendorOf(guest).name === "percona" ? makeDataOfPercona(folder) : makeDataOfMariadb(folder);

const makeDataOfMariadb = (folder: string): string => sh`
lasting=$(my_print_defaults --mysqld | grep -iE ${inAnySpelling} || true)
more=$(mktemp)
if [ -d /usr/share/zoneinfo ] && mariadb-tzinfo-to-sql --skip-write-binlog /usr/share/zoneinfo >"$more" 2>/dev/null; then sed -i '1i USE mysql;' "$more"; else : >"$more"; fi
mariadb-install-db --no-defaults $lasting --user=mysql --datadir=${folder} --skip-test-db --auth-root-authentication-method=socket --auth-root-socket-user=root --extra-file="$more" >/dev/null
rm -f "$more"`;

/** The same for Percona XtraDB Cluster. Root on the guest needs no password, from the first start on. */
const makeDataOfPercona = (folder: string): string => sh`
lasting=$(my_print_defaults mysqld | grep -iE ${inAnySpelling} || true)
root=$(mktemp /run/datastores/root.XXXXXX)
printf '%s;\\n' "INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'" "ALTER USER root@localhost IDENTIFIED WITH auth_socket" >"$root"
chmod 644 "$root"
install -d -o mysql -g mysql -m 750 ${folder}
mysqld --no-defaults $lasting --initialize-insecure --user=mysql --datadir=${folder} --init-file="$root"
rm -f "$root"`;

/** What data are made with where an option is given this value, or none. */
function madeWith(name: string, given: string | number | boolean = standards[name]!): string | number {
  const text = unquoted(String(given))
    .toLowerCase()
    .replace(/^(true|on)$/, "1")
    .replace(/^(false|off)$/, "0");
  return bytesOf(text) ?? text;
}

/** What an option is set to, by its name; undefined where nothing is said of it. */
type Given = (name: string) => string | number | boolean | undefined;

/** Why a cluster that has data cannot get other options, if it cannot. */
export function lastingChange(was: Given, wanted: Given): string | undefined {
  const name = Object.keys(standards).find((each) => madeWith(each, was(each)) !== madeWith(each, wanted(each)));
  return (
    name &&
    `configuration.${name} counts when data are first made, and these were made with ${madeWith(name, was(name))}: set it back, or give it to a new cluster and load the data there`
  );
}

/** What a configuration says of an option, in whatever spelling. */
const givenIn =
  ({ configuration }: Pick<Options, "configuration">): Given =>
  (name) =>
    Object.entries(configuration).findLast(([key]) => optionOf(key) === name)?.[1];

/** Why the data that a cluster has do not allow it other options. */
export const lasting = (
  was: Pick<Options, "configuration">,
  wanted: Pick<Options, "configuration">,
): string | undefined => lastingChange(givenIn(was), givenIn(wanted));
