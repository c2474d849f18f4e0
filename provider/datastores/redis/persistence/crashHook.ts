import { dataPath, configDirectory, nodesFile, configFile } from "../settings/configuration";
import { printFirstRewriteScript } from "./disk";
import type { Options } from "../options";

/**
 * The path of the crash hook. It runs as root before each server start, and with the argument `stopped` after each
 * exit.
 */
export const crashHookPath = "/usr/local/lib/datastores/after-crash";

/** The marker file that exists from each start until a clean shutdown. Finding it at a start indicates a crash. */
const runningMarker = `${dataPath}/serves`;

/** Returns a shell command that prints the end of a unit's journal, oldest line first. */
export const printJournalScript = (unit: string): string => `timeout 10 journalctl -q -o cat -n 100000 -u ${unit}`;

/**
 * Returns an awk program that reads a server's log and prints the replicas that may have newer data than the server's
 * disk. Connected replicas always count. With an append-only file a disconnected replica does not, because the file has
 * since received all of its writes. With snapshots it counts until the next snapshot, and the program prints "all" if
 * the log mentions no replica. A server start disconnects all replicas.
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
 * Returns a shell function that reads replica addresses and prints the replicas that have finished loading their
 * primary's data.
 *
 * A primary logs a sync as successful as soon as it has sent the data. Writes that arrive while the replica loads them
 * are buffered only on the primary, so the replica would take over without them. Such a replica replies LOADING, or
 * does not reply while it flushes its old data. An unreachable replica counts as loaded, because the network may not be
 * up yet at boot.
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
 * Returns the crash hook script, which keeps a crashed primary from overwriting newer data on its replicas.
 *
 * After a crash a primary has only the data on its disk. If it came back before a replica took over, the replicas would
 * resync and discard their newer writes. The script therefore delays the start by twice `cluster-node-timeout`. This
 * applies even if only the process crashed, because a server with a busy disk buffers appends for up to two seconds
 * (Redis: `aof.c`, flushAppendOnlyFile). With `always` the file is complete, so there is no delay. The script does not
 * wait for a replica that was disconnected or still syncing, because that replica would take over with less data.
 *
 * Until the first AOF rewrite after a full sync ends, the disk holds the data from before that sync, and another member
 * has newer data. A delay does not help then: the previous primary may be down or not yet connected, and never takes
 * over by itself. The script moves such data aside, and the server stays down as if its volume had been emptied.
 */
export function crashHookScript(unit: string, persistence: Options["persistence"]): string {
  const queriesReplicas = persistence === "every-second";
  return `#!/bin/sh
mark=${runningMarker}
nodes=${dataPath}/${nodesFile}
if [ "$1" = stopped ]; then
  # One that is stopped while it waits has not run.
  [ "$SERVICE_RESULT $EXIT_CODE" != "success exited" ] || rm -f $mark
  exit 0
fi
${queriesReplicas ? loadedReplicasFunction(unit) : ""}id=$(sed -n 's/^\\([0-9a-f]*\\) .*myself,master[^ ]* .*/\\1/p' $nodes 2>/dev/null)
if [ -e $mark ] && [ -n "$id" ]; then
  if [ -n "$(${printFirstRewriteScript(dataPath)})" ]; then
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
  said=$(${printJournalScript(unit)}) || said=
  if grep -q "slave $id " $nodes && [ -n "$(printf '%s\\n' "$said" | awk '${replicasAheadProgram(persistence)}'${loadedFilter})" ]; then
    timeout=$(sed -n 's/^cluster-node-timeout "\\([0-9]*\\)".*/\\1/p' ${configFile} | tail -n 1)
    seconds=$((\${timeout:-15000} / 500))
    echo "it ended without a word as the primary: it starts in $seconds s, once a replica has had the time to take over"
    sleep $seconds
  fi
`;
}
