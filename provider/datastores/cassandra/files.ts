import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { mountPoint, writtenBy } from "../../guest/volume";

/**
 * Below the volume's root: the oldest major version that may have written some of the member's tables. The names of their
 * files do not tell, for two versions may share a format.
 */
export const filesMark = ".files";
const path = `${mountPoint}/${filesMark}`;

const note = sh`cp ${mountPoint}/${writtenBy} ${path}.new && sync ${path}.new && mv ${path}.new ${path}`;

/** Notes the version with which a member begins. A note that is there stays. */
export const noteFirstFiles = (guest: Guest): Promise<string> => guest.run(`[ -s ${path} ] || { ${note}; }`);

/** Notes that all tables have the format of the version that runs. */
export const noteUpgradedFiles = (guest: Guest): Promise<string> => guest.run(note);
