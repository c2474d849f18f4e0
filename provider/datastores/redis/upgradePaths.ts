import type { UpgradePaths } from "../../planning/versions";
import type { Options } from "./options";

/**
 * The supported major upgrades. A newer version can read an older version's files and replication stream, but not the
 * reverse (Redis: Upgrade a cluster; Valkey: Administration).
 */
export const upgradePaths: Record<Options["vendor"], UpgradePaths> = {
  redis: {
    document: "https://redis.io/docs/latest/operate/oss_and_stack/install/upgrade/cluster",
    to: { "7.0": ["7.2", "8.0"], "7.2": ["8.0"] },
  },
  valkey: { document: "https://valkey.io/topics/admin", to: { "7.2": ["8.0", "8.1"], "8.0": ["8.1"] } },
};
