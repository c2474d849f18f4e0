import { dataPath, folder, nodesFile, optionsFile } from "../settings/configuration";
import { firstRewrite } from "./disk";
import type { Options } from "../options";

/** Runs as root before each start of a server, and with the word `stopped` after each end of it. */
export const afterCrash = "/usr/local/lib/datastores/after-crash";

/** Lies there from each start until the server ended in order. */
const mark = `${dataPath}/serves`;

/** What the server of a unit said last, the newest at the end. */
export const lastWords = (unit: string): string => `timeout 10 journalctl -q -o cat -n 100000 -u ${unit}`;

/**
 * A program of awk that reads what a server said, and names its replicas that have more than its disk: those that
 * follow it. An append-only file has since got all that came after one lost its link; a snapshot has it only once
 * another one is made, so until then that replica has more, and so may all where nothing is known of any. A start ends
 * all links.
 */
const ahead = (persistence: Options["persistence"]): string => `
function saved(each) { for (each in has) if (!follows[each]) delete has[each] }
function after(word, at) { for (at = 1; at < NF; at++) if ($at == word) return $(at + 1) }
/Synchronization with replica .* succeeded/ { each = after("replica"); known = has[each] = follows[each] = 1 }
/Partial resynchronization request from .* accepted/ { each = after("from"); known = has[each] = follows[each] = 1 }
/Connection with replica .* lost/ { each = after("replica"); known = 1; follows[each] = 0 }
/ is starting oO0/ { for (each in follows) follows[each] = 0 }
${persistence === "snapshots" ? "/DB saved on disk|Background saving terminated with success/" : ""} { saved() }
END { for (each in has) print each${persistence === "snapshots" ? '; if (!known) print "all"' : ""} }`;

/**
 * A shell function that reads names of replicas, and prints those that have read their primary's data. A primary says
 * that one follows as soon as all data are sent. What clients write while that one reads them only the primary has: it
 * keeps that for the replica in memory, and the replica would take over without it. Asked, a replica says that it is
 * loading; while it first drops what it had before, it says nothing. One that is not reached counts as one that has: at
 * a boot the network may come later.
 */
const haveRead = (unit: string): string => `word() { sed -n "s/^$1 //p" ${optionsFile}; }
have_read() {
  while read -r each; do
    answer=$(printf 'AUTH %s %s\\nPING\\n' "$(word masteruser)" "$(word masterauth)" | timeout 5 ${unit.replace("server", "cli")} --tls --cacert ${folder}/ca.pem -h "\${each%:*}" -p "\${each##*:}" 2>&1)
    case $answer in "" | OK | *LOADING*) ;; *) echo "$each" ;; esac
  done
}
`;

/**
 * After a crash a primary has only what lay on its disk, and replicas that followed it have more. If it came back
 * before one of them has taken over, it would serve what it has, and they would throw the rest away. So it waits for
 * twice the time after which others take it for failed; also where its process alone ended: while the disk is busy a
 * server keeps for up to two seconds what it is to append (Redis: `aof.c`, flushAppendOnlyFile). With `always` the file
 * has all. It waits for no replica that had lost it, or was still getting or reading its data: that one would take over
 * with less.
 *
 * Until the first append-only file after a full sync is written, the disk has what the server had before that, and
 * another member has more. To wait is not enough then: who was its primary before may have no link to it yet, or be
 * away, and never takes over by itself. So such data go aside, and the server stays down as one that was emptied.
 */
export function afterCrashText(unit: string, persistence: Options["persistence"]): string {
  const asksReplicas = persistence === "every-second";
  return `#!/bin/sh
mark=${mark}
nodes=${dataPath}/${nodesFile}
if [ "$1" = stopped ]; then
  # One that is stopped while it waits has not run.
  [ "$SERVICE_RESULT $EXIT_CODE" != "success exited" ] || rm -f $mark
  exit 0
fi
${asksReplicas ? haveRead(unit) : ""}id=$(sed -n 's/^\\([0-9a-f]*\\) .*myself,master[^ ]* .*/\\1/p' $nodes 2>/dev/null)
if [ -e $mark ] && [ -n "$id" ]; then
  if [ -n "$(${firstRewrite(dataPath)})" ]; then
    aside=${dataPath}.outdated-$(date +%Y%m%d%H%M%S)
    echo "its disk has only what it had before its last full sync, and another member of its shard had more: that is in $aside now, and the next pulumi up brings the member back"
    mv -T ${dataPath} $aside && sync -f $aside
    exit 0
  fi
${persistence === "always" ? "" : waitsForTakeover(unit, persistence)}fi
# What is left of a first rewrite that was cut says nothing of the next crash.
rm -f ${dataPath}/appendonlydir/temp-*.incr
[ ! -d ${dataPath} ] || { touch $mark; sync $mark; }
`;
}

/** Lines of the program that wait for twice the time after which others take a primary for failed, if a replica has more. */
function waitsForTakeover(unit: string, persistence: Options["persistence"]): string {
  const readers = persistence === "every-second" ? " | have_read" : "";
  return `  # Half of what it said would tell of a replica that it has lost since.
  said=$(${lastWords(unit)}) || said=
  if grep -q "slave $id " $nodes && [ -n "$(printf '%s\\n' "$said" | awk '${ahead(persistence)}'${readers})" ]; then
    timeout=$(sed -n 's/^cluster-node-timeout "\\([0-9]*\\)".*/\\1/p' ${optionsFile} | tail -n 1)
    seconds=$((\${timeout:-15000} / 500))
    echo "it ended without a word as the primary: it starts in $seconds s, once a replica has had the time to take over"
    sleep $seconds
  fi
`;
}
