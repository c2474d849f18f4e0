import type { UpgradePaths } from "../../planning/versions";

/** One major version after another, and only from the last release of each (Apache Cassandra: NEWS.txt, Upgrading). */
export const upgradePaths: UpgradePaths = {
  document: "https://github.com/apache/cassandra/blob/cassandra-5.0/NEWS.txt",
  to: { "4.1": ["5.0"] },
};
