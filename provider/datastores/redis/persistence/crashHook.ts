import { dataPath, configDirectory, nodesConfFile, configFile } from "../settings/configuration";
import { detectFirstAofRewriteScript } from "./disk";
import type { Options } from "../options";

/**
 * The path at which `crashHookScript` is installed. systemd runs the script as root before each server start. It also
 * runs the script after each exit, with the argument `stopped`.
 */
export const crashHookPath = "/usr/local/lib/datastores/after-crash";

/**
 * A file that is created at each start and deleted after a clean shutdown. If it exists at a start, the server crashed.
 */
const runningMarker = `${dataPath}/serves`;

/** Returns a shell command that prints the end of a unit's journal, oldest line first. */
export const journalTailCommand = (unit: string): string => `timeout 10 journalctl -q -o cat -n 100000 -u ${unit}`;

/**
 * Returns an awk program that finds the replicas that may have writes which are missing from a crashed primary's disk.
 * The program reads the primary's log and prints the addresses of these replicas:
 *
 * - Every replica that is still connected at the end of the log. A server start disconnects all replicas.
 * - In `snapshots` mode, also every replica that disconnected after the last snapshot. If the log mentions no replica,
 *   the program prints "all".
 *
 * With an append-only file, disconnected replicas do not matter, because all their writes have reached that file.
 */
const replicasAheadProgram = (persistence: Options["persistence"]): string => `
function saved(each) { for (each in has) if (!follows[each]) delete has[each] }
function after(word, at) { for (at = 1; at < NF; at++) if ($at == word) return $(at + 1) }
/Synchronization with replica .* succeeded/ { each = after("replica"); known = has[each] = follows[each] = 1 }
/Partial resynchronization request from .* accepted/ { each = after("from"); known = has[each] = follows[each] = 1 }
/Connection with replica .* lost/ { each = after("replica"); known = 1; follows[each] = 0 }
/ is starting oO0/ { for (each in follows) follows[each] = 0 }
${persistence === "snapshots" ? "/DB saved on disk|Background saving terminated with success/" : ""} { saved() }
END { for (each in has) print each${persistence === "snapshots" ? '; if (!known) print "all"' : ""} }`;

/**
 * Returns a shell function that reads replica addresses and drops the replicas that are still loading a full sync. Such
 * a replica lacks all writes since the sync began, so it should not take over.
 *
 * The function pings each replica, because the primary logs a sync as successful as soon as the data are sent.
 *
 * - A replica that replies LOADING is dropped.
 * - A replica that accepts the connection but does not reply is dropped, because it is flushing its old data.
 * - An unreachable replica is kept, because the network may not be up yet at boot.
 */
const loadedReplicasFunction = (unit: string): string => `word() { sed -n "s/^$1 //p" ${configFile}; }
have_read() {
  while read -r each; do
    answer=$(printf 'AUTH %s %s\\nPING\\n' "$(word masteruser)" "$(word masterauth)" | timeout 5 ${unit.replace("server", "cli")} --tls --cacert ${configDirectory}/ca.pem -h "\${each%:*}" -p "\${each##*:}" 2>&1)
    case $answer in "" | OK | *LOADING*) ;; *) echo "$each" ;; esac
  done
}
`;

/**
 * Returns the script that keeps a crashed primary from overwriting newer data on its replicas.
 *
 * After a crash a primary has only the data on its disk. If it came back before a replica took over, the replicas would
 * resync and discard their newer writes. The script therefore delays the start by twice `cluster-node-timeout`.
 *
 * - The delay applies even if only the process crashed. A server with a busy disk buffers AOF writes for up to two
 *   seconds (Redis: `aof.c`, flushAppendOnlyFile).
 * - There is no delay in the `always` persistence mode, because the append-only file is complete.
 * - There is no delay if all replicas were disconnected or still syncing. They would take over with less data.
 *
 * A recently promoted primary may crash before it has finished the first AOF rewrite after its full sync. Its disk then
 * holds only the data from before that sync, and the shard's previous primary has newer data. A delay would not help,
 * because the previous primary may be down or disconnected, and never takes over by itself. In this case the script
 * moves the outdated data aside, and the crashed server stays down.
 */
export function crashHookScript(unit: string, persistence: Options["persistence"]): string {
  const queriesReplicas = persistence === "every-second";
  return `#!/bin/sh
mark=${runningMarker}
nodes=${dataPath}/${nodesConfFile}
if [ "$1" = stopped ]; then
  # One that is stopped while it waits has not run.
  [ "$SERVICE_RESULT $EXIT_CODE" != "success exited" ] || rm -f $mark
  exit 0
fi
${queriesReplicas ? loadedReplicasFunction(unit) : ""}id=$(sed -n 's/^\\([0-9a-f]*\\) .*myself,master[^ ]* .*/\\1/p' $nodes 2>/dev/null)
if [ -e $mark ] && [ -n "$id" ]; then
  if [ -n "$(${detectFirstAofRewriteScript(dataPath)})" ]; then
    aside=${dataPath}.outdated-$(date +%Y%m%d%H%M%S)
    echo "its disk has only what it had before its last full sync, and another member of its shard had more: that is in $aside now, and the next pulumi up brings the member back"
    mv -T ${dataPath} $aside && sync -f $aside
    exit 0
  fi
${persistence === "always" ? "" : waitForFailoverScript(unit, persistence)}fi
# What is left of a first rewrite that was cut says nothing of the next crash.
rm -f ${dataPath}/appendonlydir/temp-*.incr
[ ! -d ${dataPath} ] || { touch $mark; sync $mark; }
`;
}

/** Returns the script lines that sleep for twice `cluster-node-timeout` if a replica has newer data. */
function waitForFailoverScript(unit: string, persistence: Options["persistence"]): string {
  const loadedFilter = persistence === "every-second" ? " | have_read" : "";
  return `  # Half of what it said would tell of a replica that it has lost since.
  said=$(${journalTailCommand(unit)}) || said=
  if grep -q "slave $id " $nodes && [ -n "$(printf '%s\\n' "$said" | awk '${replicasAheadProgram(persistence)}'${loadedFilter})" ]; then
    timeout=$(sed -n 's/^cluster-node-timeout "\\([0-9]*\\)".*/\\1/p' ${configFile} | tail -n 1)
    seconds=$((\${timeout:-15000} / 500))
    echo "it ended without a word as the primary: it starts in $seconds s, once a replica has had the time to take over"
    sleep $seconds
  fi
`;
}
