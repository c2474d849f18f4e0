import { waitUntil } from "../../../waiting";
import { dataOwnershipScriptPath } from "../../../guest/guard";
import { printMajorVersionScript } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import {
  dataPath,
  legacyUpgradeInfoFile,
  stateUuidMissingShellTest,
  upgradeInfoFile,
  fileRecreatedByStateTransfer,
} from "../settings/configuration";
import { waitOptionsWhileDiskIsBusy } from "../actions/gates";
import type { GaleraGuest } from "../guest";

const unit = "datastores-upgrade";
const socket = "/run/mysqld/tables.sock";

const [versionFile, legacyVersionFile] = [upgradeInfoFile, legacyUpgradeInfoFile].map(
  (file) => `${dataPath}/${file}`,
) as [string, string];
/**
 * Returns a shell condition that holds if the tables were created or upgraded by the installed major version, or a
 * newer one. `atLeast` is the dpkg comparison operator. It decides the result if `mariadb_upgrade_info` is missing:
 * `ge` gives false, and `ge-nl` gives true.
 */
const tablesMatchServer = (atLeast: "ge" | "ge-nl"): string =>
  `dpkg --compare-versions "$(cat ${versionFile} 2>/dev/null || cat ${legacyVersionFile} 2>/dev/null || true)" ${atLeast} "$(${printMajorVersionScript("mariadb-server")} || true)"`;
/**
 * A shell condition that holds if the member has no data, or has no state UUID. Without a state UUID, a full state
 * transfer will replace the data.
 */
const hasNoDataToKeep = `[ ! -e ${dataPath}/${fileRecreatedByStateTransfer.split("/")[1]!} ] || ${stateUuidMissingShellTest}`;
/** A shell condition that holds if no table needs an upgrade. Tables with no recorded version count as outdated. */
const tablesAreCurrent = `{ ${hasNoDataToKeep} || ${tablesMatchServer("ge")}; }`;

/** Returns a shell command that checks all tables against the server's version. `--auto-repair` also upgrades them. */
const checkTablesCommand = (options: string): string =>
  `mariadb-check ${options} --all-databases --check-upgrade --skip-write-binlog --silent`;
/**
 * Returns a shell command that sets `$old` to the names of the tables that still need an upgrade. The upgrade's own
 * output cannot be used for this, because it also lists the tables that were upgraded successfully.
 */
const findOutdatedTables = (options = ""): string =>
  `old=$(${checkTablesCommand(options)} | sed -n 's/ *Needs upgrade with.*//p' | paste -sd ,)`;
const printOutdatedTables = 'echo "still of the former version: $old" >&2';

/**
 * Server flags for the table upgrade. They override user settings that could make rebuilding a table fail. For example,
 * the user's `sql_mode` may reject zero dates that the table already contains.
 */
const permissiveFlags =
  "--sql-mode=STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION --max-statement-time=0 --transaction-read-only=OFF --max-allowed-packet=1G";

/**
 * The system tables that are not crash-safe: the optimizer's statistics and the `HELP` texts. `mariadb-upgrade`
 * rewrites them without syncing, so a power loss within half a minute leaves their files empty.
 */
const crashUnsafeTables = [
  "table_stats",
  "column_stats",
  "index_stats",
  "help_topic",
  "help_category",
  "help_relation",
  "help_keyword",
];

/**
 * Returns shell commands that rebuild corrupt statistics and help tables, on this member only. These system tables hold
 * no user data, but a corrupt one makes every upgrade fail.
 */
const repairCrashUnsafeTables = (options = ""): string =>
  `for table in $(mariadb ${options} --batch -e 'CHECK TABLE ${crashUnsafeTables.join(", ")}' mysql | awk '$NF == "Corrupt" { print $1 }'); do
  mariadb ${options} -e "SET SESSION wsrep_on = OFF; SET SESSION TRANSACTION READ WRITE; REPAIR LOCAL TABLE $table USE_FRM" >/dev/null
done`;

const socketFlag = `--socket=${socket}`;
const repairCommand = checkTablesCommand(`${socketFlag} --auto-repair`);

/**
 * A shell script that upgrades all tables on a temporary server, isolated from the cluster and from clients. Events and
 * replication stay off, because they would make writes that the other members lack. `mariadb-upgrade` runs last,
 * because it records the tables as upgraded even if it failed to upgrade them.
 */
export const offlineUpgradeScript = `set -o pipefail
[ ! -e ${dataOwnershipScriptPath} ] || ${dataOwnershipScriptPath} || exit
install -d -m 755 -o mysql -g root /run/mysqld
mariadbd --user=mysql --wsrep-on=OFF --wsrep-provider=none --skip-networking --skip-slave-start --event-scheduler=OFF ${permissiveFlags} --socket=${socket} --pid-file=/run/mysqld/tables.pid --disable-log-error &
server=$!
# Once it listens: whom it does not let in says so, and waits for nothing.
while [[ $(mariadb --socket=${socket} -e 'SELECT 1' 2>&1) = *'ERROR 2002'* ]]; do kill -0 $server 2>/dev/null || exit 1; sleep 0.2; done
ended=0
# Rows may be there that a later rule refuses. It is no option of a file.
mariadb --socket=${socket} -e 'SET GLOBAL check_constraint_checks = OFF' || true
${repairCrashUnsafeTables(socketFlag)}
why=$(${repairCommand} 2>&1 | sed -n '/^Failed to /,/^Error/p') || true
${findOutdatedTables(socketFlag)} || ended=$?
[ $ended != 0 ] || [ -n "$old" ] || mariadb-upgrade --socket=${socket} --skip-write-binlog --silent || ended=$?
kill $server
wait $server || true
sync -f ${dataPath}
[ -z "$old" ] || { ${printOutdatedTables}; head -n 2 <<<"$why" >&2; exit 1; }
exit $ended`;

/**
 * Upgrades the tables of a stopped member whose data is from an older major version. Returns true if an upgrade was
 * needed.
 *
 * This must happen before the member joins the cluster. On 11.8, a system-versioned table from 10.11 appears empty
 * until it is upgraded, and a replicated write to that table gets the member evicted.
 */
export async function upgradeTablesOffline(guest: GaleraGuest): Promise<boolean> {
  if (guest.vendor.upgradesItself) return false;
  await waitForUpgradeToEnd(guest);
  if (!(await needsTableUpgrade(guest))) return false;
  await runUpgradeScript(
    guest,
    offlineUpgradeScript,
    "fix the error that MariaDB reports, then run `pulumi up` again. If the volume is full, increase `volume.size`, because the upgrade copies tables",
  );
  return true;
}

/**
 * A shell script that upgrades the system tables of a running server if needed. If a table is still outdated
 * afterwards, the script fails. It then writes version 0.0 to `mariadb_upgrade_info`, so that the tables count as
 * outdated and the upgrade is retried.
 */
const onlineUpgradeScript = `set -o pipefail
${repairCrashUnsafeTables()}
${tablesAreCurrent} || mariadb-upgrade --skip-write-binlog --silent || exit
sync -f ${dataPath}
${findOutdatedTables()} || exit
[ -z "$old" ] || { printf 0.0 >${versionFile}; ${printOutdatedTables}; exit 1; }`;

/**
 * Makes sure that the tables of a running server are upgraded. Debian's own background upgrade cannot be relied on,
 * because it records success even if it failed.
 */
export async function upgradeSystemTables(guest: GaleraGuest): Promise<void> {
  if (guest.vendor.upgradesItself) return;
  await waitForUpgradeToEnd(guest);
  await runUpgradeScript(
    guest,
    onlineUpgradeScript,
    `run \`sudo systemctl stop mariadb\` on ${guest.name}, then run \`pulumi up\`, which upgrades the tables before the member rejoins. Until then, these tables may appear empty on this member`,
  );
}

/**
 * Waits for Debian's background `mariadb-upgrade`, then repairs the system tables and syncs them to disk. Debian runs
 * that upgrade after every state transfer, because the received data does not record the version of its tables.
 */
export async function repairAndSyncSystemTables(guest: GaleraGuest): Promise<void> {
  if (guest.vendor.upgradesItself) return;
  await waitForUpgradeToEnd(guest);
  await guest.run(`${repairCrashUnsafeTables()}\nsync -f ${dataPath}`);
}

/**
 * Runs an upgrade script in a systemd unit, which survives a dropped connection. Throws if the tables stay outdated.
 */
async function runUpgradeScript(guest: GaleraGuest, script: string, wayForward: string): Promise<void> {
  await guest.run(sh`systemctl reset-failed ${unit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${unit} --description="Upgrade of tables" --service-type=oneshot /bin/bash -c ${script}`);
  await waitForUpgradeToEnd(guest);
  const isDone = (await guest.probe(`! systemctl is-failed --quiet ${unit} && ${tablesAreCurrent} || echo due`)) === "";
  if (isDone) return;
  const noise = `${unit}|\\[Note\\]`;
  const log = await guest.probe(sh`journalctl -q -o cat -n 20 -u ${unit} | grep -vE ${noise} | tail -n 5 || true`);
  const cause = log.trim().split("\n").join(" | ");
  throw new Error(`cannot upgrade the tables of ${guest.name}: ${cause}. Way forward: ${wayForward}`);
}

const needsTableUpgrade = async (guest: GaleraGuest): Promise<boolean> =>
  (await guest.probe(`${tablesAreCurrent} || echo due`)) !== "";

/** Waits until no table upgrade is running. A oneshot unit stays `activating` while it runs. */
const waitForUpgradeToEnd = (guest: GaleraGuest): Promise<void> =>
  waitUntil(`the tables of ${guest.name} to be upgraded`, waitOptionsWhileDiskIsBusy(guest), async () =>
    (await guest.probe(
      sh`case "$(systemctl is-active ${unit} || true)" in active|activating|deactivating) echo yes;; *) ! pgrep -x ${"mariadb-upgrade|mysql_upgrade|debian-start"} >/dev/null || echo yes;; esac`,
    )) === ""
      ? true
      : "the upgrade is still running",
  );

/**
 * A shell command that writes the installed major version to `mariadb_upgrade_info`, if that file is missing. It runs
 * before a new version is installed, so that the tables are later recognized as outdated.
 */
export const writeUpgradeInfoScript = `[ ! -e ${dataPath} ] || [ -s ${versionFile} ] || [ -s ${legacyVersionFile} ] || printf %s "$(${printMajorVersionScript("mariadb-server")})" >${versionFile}`;

/**
 * A script that systemd runs before each start. It keeps the server from starting at boot if its tables are from an
 * older major version, because the provider must upgrade them first.
 */
export const outdatedTablesCheckScript = {
  path: "/usr/local/lib/datastores/tables-are-upgraded",
  text: `#!/bin/sh
# A boot does not start a member with tables of an older version: a run upgrades them first, and then lets it start.
[ -e /run/datastores/let-start ] || ${hasNoDataToKeep} || ${tablesMatchServer("ge-nl")} || { echo "not started: its tables are of an older version than its server: the next pulumi up upgrades them"; exit 1; }
`,
};
