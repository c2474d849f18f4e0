import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { mountPoint, dataVersionFileName } from "../../guest/volume";

/**
 * The name of a file at the root of the data volume. It records the oldest Cassandra major version that may have
 * written the member's SSTables. SSTable file names do not show the version, because two versions can share a format.
 */
export const sstableVersionFile = ".files";
const path = `${mountPoint}/${sstableVersionFile}`;

const recordVersionScript = sh`cp ${mountPoint}/${dataVersionFileName} ${path}.new && sync ${path}.new && mv ${path}.new ${path}`;

/** Records the running Cassandra version as the one that wrote a member's SSTables, unless one is already recorded. */
export const recordInitialSstableVersion = (guest: Guest): Promise<string> =>
  guest.run(`[ -s ${path} ] || { ${recordVersionScript}; }`);

/** Records that all SSTables are in the format of the running version. */
export const recordUpgradedSstableVersion = (guest: Guest): Promise<string> => guest.run(recordVersionScript);
