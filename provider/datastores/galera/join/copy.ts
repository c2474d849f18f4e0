import { CommandFailed, reason } from "../../../errors";
import { settle } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { hasMarkedData } from "../../../guest/volume";
import { dataPath as data } from "../settings/configuration";
import { vendorOf } from "../vendors/vendor";

/** MiB of data that come in a moment from one member to another over the connections of a run. */
const mostMiB = 128;

/** Prints `yes` on a member that has no data and never had any. */
const tellEmpty = `if [ -z "$(ls -A ${data} 2>/dev/null)" ] && ! ${hasMarkedData}; then echo yes; fi`;

/** Adds to a copy the file that tells the version of its tables. Without it Debian would upgrade them at the start. */
const streamVersion = `find ${data} -maxdepth 1 -name '*_upgrade_info' -printf '%f ' | xargs -r mbstream -c -C ${data}`;

/**
 * Prints a copy of the data of a server that runs. Prints nothing where they are large, and of a cluster that was verified
 * once. Nor with a binary log: a copy lacks what the log says of GTIDs.
 */
const copyOut = `! ${hasMarkedData} || exit 0
size=$(du -sm --apparent-size --exclude='ib_logfile*' --exclude='ibtmp*' --exclude='galera.cache' --exclude='gcache.page.*' ${data} | cut -f 1)
[ "$size" -le ${mostMiB} ] || exit 0
[ "$(mariadb --batch --skip-column-names -e 'SELECT @@log_bin + @@wsrep_gtid_mode')" = 0 ] || exit 0
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
{ mariadb-backup --backup --galera-info --stream=xbstream --user=root --target-dir="$folder" && ${streamVersion}; } 2>"$folder/log" | gzip -1 | base64 -w 0 || { tail -n 3 "$folder/log" >&2; exit 1; }`;

/**
 * Makes data of such a copy, with the position up to which they have all writes. They are made aside and moved in one go:
 * they are whole or absent, and take nobody's place.
 */
const copyIn = `new=${data}.new; trap 'rm -rf "$new"' EXIT; rm -rf "$new"; mkdir -m 700 "$new"
base64 -d | gunzip | mbstream -x -C "$new"
mariadb-backup --prepare --target-dir="$new" >"$new/log" 2>&1 || { tail -n 3 "$new/log" >&2; exit 1; }
set -- "$new"/*_galera_info; position=$(cut -d ' ' -f 1 "$1")
printf '# GALERA saved state\\nversion: 2.1\\nuuid:    %s\\nseqno:   %s\\nsafe_to_bootstrap: 0\\n' "\${position%:*}" "\${position##*:}" >"$new/grastate.dat"
rm -f "$new"/{log,backup-my.cnf,*_galera_info*,xtrabackup_*,mariadb_backup_*}
sync -f "$new"; mv -T "$new" ${data}
${settle}`;

/**
 * Gives a member of a new cluster the data of another, as MariaDB describes it for a transfer by hand ("Manual SST of
 * Galera Cluster Node with mariadb-backup"). It then joins with the writes since. The server's own transfer does the same
 * and waits ten seconds first, which is most of the time that an empty member takes to join. Where this fails, that one
 * is left.
 */
export async function copyNewData(from: Guest, to: Guest): Promise<void> {
  if (vendorOf(to).upgradesItself) return;
  if ((await to.probe(tellEmpty)).trim() !== "yes") return;
  try {
    const copy = await from.run(copyOut);
    if (copy !== "") await to.run(copyIn, copy);
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    to.log(`the data of ${from.name} could not be copied, so MariaDB transfers them itself: ${reason(error)}`);
  }
}
