import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { dataPath, differs } from "../settings/configuration";
import { vendorOf } from "../vendors/vendor";

const file = `${dataPath}/${differs}`;
const noteProgram = "/usr/local/lib/datastores/note-exclusion";

/** Shell commands: write down that the others excluded this member, for its rows differ from theirs. */
export const noteExclusion = sh`touch ${file}; sync -f ${dataPath}`;
/** A shell command: prints a word if that is written down. */
export const tellExclusion = sh`[ ! -e ${file} ] || echo differs`;

/**
 * The program that the member's unit runs before it stops the server: only a server that runs tells whether the others
 * excluded it. The program ends after a while, for a server that hangs tells nothing.
 */
export const exclusionNote = (guest: Guest): { path: string; text: string } => ({
  path: noteProgram,
  text: `#!/bin/sh
timeout 10 ${vendorOf(guest).client} --connect-timeout=2 --batch --execute="SHOW GLOBAL STATUS LIKE 'wsrep_local_state_comment'" | grep -q Inconsistent || exit 0
${noteExclusion}
`,
});

/**
 * Lines of the member's unit: once the others excluded it, only a run starts it. By itself it would get all data of the
 * others, over what may be the only copy of some rows. A run sets those aside first.
 */
export const exclusionGuard = [
  `ExecCondition=+/bin/sh -c '[ ! -e ${file} ] || { echo "not started: the others excluded it, and its rows may be the only copy: the next pulumi up keeps them and starts it"; exit 1; }'`,
  `ExecStop=-+${noteProgram}`,
];
