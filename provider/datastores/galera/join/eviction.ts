import { sh } from "../../../guest/shell";
import { dataPath, memberEvictedFlagFile } from "../settings/configuration";
import type { GaleraGuest } from "../guest";

const markerFile = `${dataPath}/${memberEvictedFlagFile}`;
const scriptPath = "/usr/local/lib/datastores/note-exclusion";

/** Shell commands that record that the cluster evicted this member because its data is inconsistent. */
export const recordEvictionScript = sh`touch ${markerFile}; sync -f ${dataPath}`;
/** A shell command that prints `differs` if an eviction is recorded. */
export const printIfEvictedScript = sh`[ ! -e ${markerFile} ] || echo differs`;

/**
 * Returns a script that records whether the cluster evicted this member as inconsistent. systemd runs the script before
 * it stops the server, because only a running server reports an eviction. The query has a timeout, because a hung
 * server never responds.
 */
export const recordEvictionOnStopScript = (guest: GaleraGuest): { path: string; text: string } => ({
  path: scriptPath,
  text: `#!/bin/sh
timeout 10 ${guest.vendor.client} --connect-timeout=2 --batch --execute="SHOW GLOBAL STATUS LIKE 'wsrep_local_state_comment'" | grep -q Inconsistent || exit 0
${recordEvictionScript}
`,
});

/**
 * The systemd unit lines that keep the database from starting on a member that the cluster evicted as inconsistent.
 *
 * Starting it would trigger a full state transfer, which overwrites what may be the only copy of some rows. `pulumi up`
 * moves the data aside before it starts such a member.
 */
export const unitLinesToKeepEvictedMemberDown = [
  `ExecCondition=+/bin/sh -c '[ ! -e ${markerFile} ] || { echo "not started: the others excluded it, and its rows may be the only copy: the next pulumi up keeps them and starts it"; exit 1; }'`,
  `ExecStop=-+${scriptPath}`,
];
