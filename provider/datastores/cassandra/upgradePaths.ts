import type { UpgradePaths } from "../../planning/versions";

/**
 * The supported major upgrades. Cassandra upgrades one major version at a time, and only from the latest patch release
 * of the old version (see "Upgrading" in NEWS.txt).
 */
export const upgradePaths: UpgradePaths = {
  document: "https://github.com/apache/cassandra/blob/cassandra-5.0/NEWS.txt",
  to: { "4.1": ["5.0"] },
  inPlace: true,
};
