import type { Hop, Hops } from "../../planning/versions";
import type { Step } from "../../planning/step";
import type { Wanted } from "../../planning/topology";
import type { Options } from "./options";
import { runs, type Sight } from "./sight";

/**
 * From one long-term release to a later one, member by member (MariaDB: Upgrading Galera Cluster, and Upgrading Between
 * Major MariaDB Versions).
 */
export const hops: Record<Options["vendor"], Hops> = {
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
  { members, vendor }: Wanted,
  seen: Record<string, Sight>,
  hop: Record<string, Hop>,
): Step<"configure">[] {
  if (vendor === "percona") return [];
  const sights = members.flatMap((name) => {
    const sight = seen[name];
    return sight && "installed" in sight && sight.installed ? [{ name, ...sight }] : [];
  });
  const versions = new Set([
    ...sights.map(({ name, version }) => hop[name]?.to ?? version),
    ...Object.values(hop).map(({ to }) => to),
  ]);
  const [version] = versions;
  const isMixed =
    members.length > 1 && Object.keys(hop).length > 0 && members.some((name) => seen[name] && runs(seen[name]));
  const isDue =
    isMixed || members.some((name) => (seen[name] as { olderDefaults?: true } | undefined)?.olderDefaults === true);
  return isDue && versions.size === 1 && version !== undefined
    ? [{ do: "configure", on: members, words: `defaults of ${version}` }]
    : [];
}
