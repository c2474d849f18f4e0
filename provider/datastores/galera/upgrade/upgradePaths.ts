import type { MajorUpgrade, UpgradePaths } from "../../../planning/versions";
import type { Step } from "../../../planning/step";
import type { Desired } from "../../../planning/spec";
import type { Options } from "../options";
import { runs, type Status } from "../status";

/**
 * From one long-term release to a later one, member by member (MariaDB: Upgrading Galera Cluster, and Upgrading Between
 * Major MariaDB Versions).
 */
export const upgradePaths: Record<Options["vendor"], UpgradePaths> = {
  mariadb: {
    document: "https://mariadb.com/docs/galera-cluster/galera-management/upgrading-galera-cluster",
    to: { "10.11": ["11.4", "11.8"], "11.4": ["11.8"] },
  },
  percona: {
    document: "https://docs.percona.com/percona-xtradb-cluster/8.4/upgrade-guide.html",
    to: { "8.0": ["8.4"] },
  },
};

/**
 * Gives all members the defaults of their own version at the end of the run in which the last one gets it. Until then
 * each has those of the older version, by which the same statement makes the same tables everywhere. None does while a
 * canary keeps others back, whose version is not told. Percona's members keep their own defaults all along.
 */
export function adopts(
  { members, vendor }: Desired,
  observed: Record<string, Status>,
  hop: Record<string, MajorUpgrade>,
): Step<"configure">[] {
  if (vendor === "percona") return [];
  const statuses = members.flatMap((name) => {
    const status = observed[name];
    return status && "installed" in status && status.installed ? [{ name, ...status }] : [];
  });
  const versions = new Set([
    ...statuses.map(({ name, version }) => hop[name]?.to ?? version),
    ...Object.values(hop).map(({ to }) => to),
  ]);
  const [version] = versions;
  const isMixed =
    members.length > 1 && Object.keys(hop).length > 0 && members.some((name) => observed[name] && runs(observed[name]));
  const isDue =
    isMixed || members.some((name) => (observed[name] as { olderDefaults?: true } | undefined)?.olderDefaults === true);
  return isDue && versions.size === 1 && version !== undefined
    ? [{ do: "configure", on: members, note: `defaults of ${version}` }]
    : [];
}
