import type { MajorUpgrade, UpgradePaths } from "../../../planning/versions";
import type { Step } from "../../../planning/step";
import type { DesiredClusterState } from "../../../planning/spec";
import type { Options } from "../options";
import { isServing, type Status } from "../status";

/**
 * The supported rolling upgrades for each vendor, from one long-term release to a later one. MariaDB lists them in
 * "Upgrading Galera Cluster" and "Upgrading Between Major MariaDB Versions".
 */
export const upgradePaths: Record<Options["vendor"], UpgradePaths> = {
  mariadb: {
    document: "https://mariadb.com/docs/galera-cluster/galera-management/upgrading-galera-cluster",
    to: { "10.11": ["11.4", "11.8"], "11.4": ["11.8"] },
  },
  percona: {
    document: "https://docs.percona.com/percona-xtradb-cluster/8.4/upgrade-guide.html",
    to: { "8.0": ["8.4"] },
    inPlace: true,
  },
};

/**
 * Plans the last step of a major upgrade, which switches all members to the new version's default settings, such as the
 * collation. Until then, all members use the old defaults, so that a statement creates the same table everywhere.
 *
 * No step is planned while a canary rollout has upgraded only some members. None is planned for Percona either, whose
 * members always use their own version's defaults.
 */
export function planSwitchToNewDefaults(
  { members, vendor }: DesiredClusterState,
  observed: Record<string, Status>,
  upgrades: Record<string, MajorUpgrade>,
): Step<"configure">[] {
  if (vendor === "percona") return [];
  const statuses = members.flatMap((name) => {
    const status = observed[name];
    return status && "installed" in status && status.installed ? [{ name, ...status }] : [];
  });
  const versions = new Set([
    ...statuses.map(({ name, version }) => upgrades[name]?.to ?? version),
    ...Object.values(upgrades).map(({ to }) => to),
  ]);
  const [version] = versions;
  const isMixed =
    members.length > 1 &&
    Object.keys(upgrades).length > 0 &&
    members.some((name) => observed[name] && isServing(observed[name]));
  const needsNewDefaults =
    isMixed || members.some((name) => (observed[name] as { olderDefaults?: true } | undefined)?.olderDefaults === true);
  return needsNewDefaults && versions.size === 1 && version !== undefined
    ? [{ do: "configure", on: members, note: `defaults of ${version}` }]
    : [];
}
