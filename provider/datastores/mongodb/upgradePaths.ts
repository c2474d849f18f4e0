import type { UpgradePaths } from "../../planning/versions";

/** One major version after another. Percona's server is MongoDB's with additions, and says the same. */
export const upgradePaths: UpgradePaths = {
  document: "https://www.mongodb.com/docs/v8.0/release-notes/8.0-upgrade-sharded-cluster",
  to: { "7.0": ["8.0"] },
};
