import type { UpgradePaths } from "../../planning/versions";

/** The supported major upgrades: one version at a time, from its latest release (see "Upgrading" in NEWS.txt). */
export const upgradePaths: UpgradePaths = {
  document: "https://github.com/apache/cassandra/blob/cassandra-5.0/NEWS.txt",
  to: { "4.1": ["5.0"] },
};
