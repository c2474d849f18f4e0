import { CommandFailed, errorMessage } from "../../../errors";
import { stateTransferFlushScriptPath } from "../../../guest/guard";
import { volumeHadDataShellCondition } from "../../../guest/volume";
import { dataPath as data } from "../settings/configuration";
import type { GaleraGuest } from "../guest";

/** The largest data size, in MiB, that can be copied quickly between members over the provider's SSH connections. */
const maxCopyMiB = 128;

/** A shell command that prints `yes` if the member has no data and never had any. */
const printIfEmptyScript = `if [ -z "$(ls -A ${data} 2>/dev/null)" ] && ! ${volumeHadDataShellCondition}; then echo yes; fi`;

/**
 * A shell command that appends the `*_upgrade_info` file to the backup stream. Without that file, Debian would upgrade
 * the system tables at startup.
 */
const streamVersionFile = `find ${data} -maxdepth 1 -name '*_upgrade_info' -printf '%f ' | xargs -r mbstream -c -C ${data}`;

/**
 * A shell script that prints a base64-encoded backup of a running server. It prints nothing in these cases:
 *
 * - The cluster is past its initial creation, which the `hasHadData` flag on the server's volume shows.
 * - The data is larger than `maxCopyMiB`.
 * - The binary log or `wsrep_gtid_mode` is on, unless both are on with `wsrep_gtid_domain_id` 0. Only then does the
 *   copy continue the cluster's GTIDs, whose position InnoDB stores with the data.
 */
const backupScript = `! ${volumeHadDataShellCondition} || exit 0
size=$(du -sm --apparent-size --exclude='ib_logfile*' --exclude='ibtmp*' --exclude='galera.cache' --exclude='gcache.page.*' ${data} | cut -f 1)
[ "$size" -le ${maxCopyMiB} ] || exit 0
[ "$(mariadb --batch --skip-column-names -e 'SELECT @@log_bin = @@wsrep_gtid_mode AND (NOT @@log_bin OR @@wsrep_gtid_domain_id = 0)')" = 1 ] || exit 0
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
{ mariadb-backup --backup --galera-info --stream=xbstream --user=root --target-dir="$folder" && ${streamVersionFile}; } 2>"$folder/log" | gzip -1 | base64 -w 0 || { tail -n 3 "$folder/log" >&2; exit 1; }`;

/**
 * A shell script that restores a backup from standard input, and writes its seqno to grastate.dat. The script prepares
 * the data in a temporary directory and renames that directory atomically. So the data is either complete or absent,
 * and existing data is never replaced.
 *
 * The script sets the owner itself, because some MariaDB releases read the data before the unit's own step does that.
 */
const restoreScript = `new=${data}.new; trap 'rm -rf "$new"' EXIT; rm -rf "$new"; mkdir -m 700 "$new"
base64 -d | gunzip | mbstream -x -C "$new"
mariadb-backup --prepare --target-dir="$new" >"$new/log" 2>&1 || { tail -n 3 "$new/log" >&2; exit 1; }
set -- "$new"/*_galera_info; position=$(cut -d ' ' -f 1 "$1")
printf '# GALERA saved state\\nversion: 2.1\\nuuid:    %s\\nseqno:   %s\\nsafe_to_bootstrap: 0\\n' "\${position%:*}" "\${position##*:}" >"$new/grastate.dat"
rm -f "$new"/{log,backup-my.cnf,*_galera_info*,xtrabackup_*,mariadb_backup_*}
chown -R mysql:mysql "$new"; sync -f "$new"; mv -T "$new" ${data}
${stateTransferFlushScriptPath}`;

/**
 * Speeds up the creation of a cluster by copying a running member's data to an empty member. When the empty member then
 * joins, it needs only the writes made since the copy. The method is MariaDB's "Manual SST of Galera Cluster Node with
 * mariadb-backup".
 *
 * The copy avoids MariaDB's built-in state transfer, which spends most of its time on an initial ten-second wait. If
 * the copy fails, the member uses the built-in transfer.
 */
export async function copyDataToNewMember(from: GaleraGuest, to: GaleraGuest): Promise<void> {
  if (to.vendor.upgradesItself) return;
  if ((await to.probe(printIfEmptyScript)).trim() !== "yes") return;
  try {
    const backup = await from.run(backupScript);
    if (backup !== "") await to.run(restoreScript, backup);
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    to.log(
      `cannot copy the data from ${from.name}, so MariaDB will use its own state transfer: ${errorMessage(error)}`,
    );
  }
}
