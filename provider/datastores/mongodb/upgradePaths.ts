import type { UpgradePaths } from "../../planning/versions";

/** The supported upgrades, one major version at a time. Percona Server for MongoDB has the same upgrade path. */
export const upgradePaths: UpgradePaths = {
  document: "https://www.mongodb.com/docs/v8.0/release-notes/8.0-upgrade-sharded-cluster",
  to: { "7.0": ["8.0"] },
  inPlace: true,
};
