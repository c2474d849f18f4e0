import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { mountPoint, writtenByFileName } from "../../guest/volume";

/**
 * The file, relative to the volume's root, that records the oldest major version that may have written the member's
 * SSTables. Their file names do not show this, because two versions can share a format.
 */
export const sstableVersionFile = ".files";
const path = `${mountPoint}/${sstableVersionFile}`;

const recordVersionScript = sh`cp ${mountPoint}/${writtenByFileName} ${path}.new && sync ${path}.new && mv ${path}.new ${path}`;

/** Records the version that a member first runs, unless a version is already recorded. */
export const recordInitialSstableVersion = (guest: Guest): Promise<string> =>
  guest.run(`[ -s ${path} ] || { ${recordVersionScript}; }`);

/** Records that all SSTables are in the format of the running version. */
export const recordUpgradedSstableVersion = (guest: Guest): Promise<string> => guest.run(recordVersionScript);
