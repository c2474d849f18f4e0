import { eventually } from "../../../eventually";
import { take } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { installedMajor } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { dataPath, formerTablesFile, noHistory, tablesFile, transferFile } from "../settings/configuration";
import { whileItMoves } from "../actions/gates";
import { vendorOf } from "../vendors/vendor";

const unit = "datastores-upgrade";
const socket = "/run/mysqld/tables.sock";

const [written, formerlyWritten] = [tablesFile, formerTablesFile].map((file) => `${dataPath}/${file}`) as [
  string,
  string,
];
/**
 * A shell condition, by dpkg's word for "at least": the tables are of the major version of the server that is
 * installed.
 */
const areOf = (atLeast: "ge" | "ge-nl"): string =>
  `dpkg --compare-versions "$(cat ${written} 2>/dev/null || cat ${formerlyWritten} 2>/dev/null || true)" ${atLeast} "$(${installedMajor("mariadb-server")} || true)"`;
/** A shell condition: this member has no data that it would keep. Without a history it gets all data anew. */
const keepsNothing = `[ ! -e ${dataPath}/${transferFile.split("/")[1]!} ] || ${noHistory}`;
/**
 * A shell condition: no table is to be upgraded. Where it is not written down of which version they are, they count as
 * older.
 */
const tablesAreCurrent = `{ ${keepsNothing} || ${areOf("ge")}; }`;

/** A shell command: has a server check all tables for its version. `--auto-repair` upgrades those that need it. */
const check = (options: string): string =>
  `mariadb-check ${options} --all-databases --check-upgrade --skip-write-binlog --silent`;
/**
 * Shell commands: put into `old` the names of the tables that are still to be upgraded. Only a check after the upgrade
 * tells: the upgrade itself prints all that it began with.
 */
const findOld = (options = ""): string =>
  `old=$(${check(options)} | sed -n 's/ *Needs upgrade with.*//p' | paste -sd ,)`;
const sayOld = 'echo "still of the former version: $old" >&2';

/**
 * In place of settings for clients that would keep a server from copying a table: a `sql_mode`, for one, that refuses a
 * date of zeros which the table has.
 */
const willing =
  "--sql-mode=STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION --max-statement-time=0 --transaction-read-only=OFF --max-allowed-packet=1G";

/**
 * The system tables that are not crash-safe: the optimizer's statistics and the texts of `HELP`. `mariadb-upgrade` writes
 * them anew and does not sync them, so a power cut within half a minute leaves their files empty.
 */
const fragile = [
  "table_stats",
  "column_stats",
  "index_stats",
  "help_topic",
  "help_category",
  "help_relation",
  "help_keyword",
];

/**
 * Shell commands: rebuild each of these tables that is damaged, on this member alone. Until then every
 * upgrade fails at them. They hold no rows of clients.
 */
const repairFragile = (options = ""): string =>
  `for table in $(mariadb ${options} --batch -e 'CHECK TABLE ${fragile.join(", ")}' mysql | awk '$NF == "Corrupt" { print $1 }'); do
  mariadb ${options} -e "SET SESSION wsrep_on = OFF; SET SESSION TRANSACTION READ WRITE; REPAIR LOCAL TABLE $table USE_FRM" >/dev/null
done`;

const onSocket = `--socket=${socket}`;
const repair = check(`${onSocket} --auto-repair`);

/**
 * A shell script: upgrades all tables on a server that knows of no cluster and that no client reaches, and ends it. Its
 * events and replicas stay off, for they would write what other members have not. `mariadb-upgrade` comes last: it
 * writes down that the tables are upgraded, also where it could not upgrade them.
 */
export const upgradeAlone = `set -o pipefail
[ ! -e ${take} ] || ${take} || exit
install -d -m 755 -o mysql -g root /run/mysqld
mariadbd --user=mysql --wsrep-on=OFF --wsrep-provider=none --skip-networking --skip-slave-start --event-scheduler=OFF ${willing} --socket=${socket} --pid-file=/run/mysqld/tables.pid --disable-log-error &
server=$!
# Once it listens: whom it does not let in says so, and waits for nothing.
while [[ $(mariadb --socket=${socket} -e 'SELECT 1' 2>&1) = *'ERROR 2002'* ]]; do kill -0 $server 2>/dev/null || exit 1; sleep 0.2; done
ended=0
# Rows may be there that a later rule refuses. It is no option of a file.
mariadb --socket=${socket} -e 'SET GLOBAL check_constraint_checks = OFF' || true
${repairFragile(onSocket)}
why=$(${repair} 2>&1 | sed -n '/^Failed to /,/^Error/p') || true
${findOld(onSocket)} || ended=$?
[ $ended != 0 ] || [ -n "$old" ] || mariadb-upgrade --socket=${socket} --skip-write-binlog --silent || ended=$?
kill $server
wait $server || true
sync -f ${dataPath}
[ -z "$old" ] || { ${sayOld}; head -n 2 <<<"$why" >&2; exit 1; }
exit $ended`;

/**
 * Upgrades the tables of a member that is down and holds data of an older major version, before it is in the cluster. A
 * table with system versioning from 10.11 shows no rows on 11.8 until then, and a write to one that comes from another
 * member throws this one out. Answers whether there was something to do.
 */
export async function upgradeTables(guest: Guest): Promise<boolean> {
  if (vendorOf(guest).upgradesItself) return false;
  await ended(guest);
  if (!(await isDue(guest))) return false;
  await upgradeBy(
    guest,
    upgradeAlone,
    "mend what MariaDB says there, then run `pulumi up` again. An upgrade copies a table: a larger `volume.size` gives it room",
  );
  return true;
}

/**
 * A shell script for a server that runs: upgrades the system tables where that is due. Where any table is of the former
 * version after that, it writes down that an upgrade is due: then the next run looks again, and the next start of the
 * member begins with the upgrade.
 */
const upgradeRunning = `set -o pipefail
${repairFragile()}
${tablesAreCurrent} || mariadb-upgrade --skip-write-binlog --silent || exit
sync -f ${dataPath}
${findOld()} || exit
[ -z "$old" ] || { printf 0.0 >${written}; ${sayOld}; exit 1; }`;

/**
 * Sees to it that the tables of a server that runs are upgraded. Debian begins that by itself at a start, in the
 * background, and writes down that it is done also where it failed.
 */
export async function upgradeSystemTables(guest: Guest): Promise<void> {
  if (vendorOf(guest).upgradesItself) return;
  await ended(guest);
  await upgradeBy(
    guest,
    upgradeRunning,
    `run \`sudo systemctl stop mariadb\` on ${guest.name}, then \`pulumi up\`: it upgrades them before the member joins. Until then the member may not show their rows`,
  );
}

/**
 * Leaves the system tables of a server that runs whole and on its disk. A state transfer does not tell of which version
 * they are, so Debian upgrades them after each one, in the background.
 */
export async function settleSystemTables(guest: Guest): Promise<void> {
  if (vendorOf(guest).upgradesItself) return;
  await ended(guest);
  await guest.run(`${repairFragile()}\nsync -f ${dataPath}`);
}

/** Runs a script in a unit that a lost connection does not cut, and fails where the tables are not upgraded by it. */
async function upgradeBy(guest: Guest, script: string, wayForward: string): Promise<void> {
  await guest.run(sh`systemctl reset-failed ${unit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${unit} --description="Upgrade of tables" --service-type=oneshot /bin/bash -c ${script}`);
  await ended(guest);
  const isDone = (await guest.probe(`! systemctl is-failed --quiet ${unit} && ${tablesAreCurrent} || echo due`)) === "";
  if (isDone) return;
  const noise = `${unit}|\\[Note\\]`;
  const log = await guest.probe(sh`journalctl -q -o cat -n 20 -u ${unit} | grep -vE ${noise} | tail -n 5 || true`);
  const why = log.trim().split("\n").join(" | ");
  throw new Error(`the tables of ${guest.name} are not upgraded: ${why}. Way forward: ${wayForward}`);
}

const isDue = async (guest: Guest): Promise<boolean> => (await guest.probe(`${tablesAreCurrent} || echo due`)) !== "";

/** Waits until nobody upgrades tables any more. A unit of type oneshot is `activating` for as long as it works. */
const ended = (guest: Guest): Promise<void> =>
  eventually(`the tables of ${guest.name} to be upgraded`, whileItMoves(guest), async () =>
    (await guest.probe(
      sh`case "$(systemctl is-active ${unit} || true)" in active|activating|deactivating) echo yes;; *) ! pgrep -x ${"mariadb-upgrade|mysql_upgrade|debian-start"} >/dev/null || echo yes;; esac`,
    )) === ""
      ? true
      : "they are being upgraded",
  );

/**
 * A shell command: writes down of which version the tables are, where nobody has. It is run before another version is
 * installed.
 */
export const noteTables = `[ ! -e ${dataPath} ] || [ -s ${written} ] || [ -s ${formerlyWritten} ] || printf %s "$(${installedMajor("mariadb-server")})" >${written}`;

/** A program that the member's unit asks before it starts. */
export const tablesGuard = {
  path: "/usr/local/lib/datastores/tables-are-upgraded",
  text: `#!/bin/sh
# A boot does not start a member with tables of an older version: a run upgrades them first, and then lets it start.
[ -e /run/datastores/let-start ] || ${keepsNothing} || ${areOf("ge-nl")} || { echo "not started: its tables are of an older version than its server: the next pulumi up upgrades them"; exit 1; }
`,
};
