import { lostRegionsOf, regionOf } from "./regions";
import type { ClusterDeclaration, CommonArgs, MemberPlacement } from "./spec";

const groupCause = "a security group admits only servers in its own region";

/** Returns errors for `regions`, and for the arguments that conflict with it. */
export function regionErrors(args: CommonArgs): string[] {
  const names = args.regions?.map(({ name }) => name) ?? [];
  const unknown = Object.entries(args.memberOverrides ?? {}).flatMap(([member, { region }]) =>
    region === undefined || names.includes(region)
      ? []
      : [`memberOverrides.${member}.region must be listed in \`regions\`; it is ${JSON.stringify(region)}`],
  );
  return args.regions === undefined ? unknown : [...unknown, ...singleNetworkErrors(args), ...lossErrors(args)];
}

const singleNetworkErrors = ({ endpoint, allowedSecurityGroups, metrics }: CommonArgs): string[] =>
  [
    endpoint &&
      "endpoint cannot be used with `regions`, because its address moves only within one network. Remove it, and give clients `endpoints`",
    allowedSecurityGroups?.length &&
      `allowedSecurityGroups cannot be used with \`regions\`, because ${groupCause}. Use allowedCidrs`,
    metrics?.allowedSecurityGroups?.length &&
      `metrics.allowedSecurityGroups cannot be used with \`regions\`, because ${groupCause}. Use metrics.allowedCidrs`,
  ].filter((error) => typeof error === "string");

const lossErrors = ({ regions = [] }: CommonArgs): string[] =>
  regions
    .filter(({ lost, acceptDataLoss }) => acceptDataLoss && !lost)
    .map(({ name }) => `regions: acceptDataLoss can be set only on a lost region, and ${name} is not lost. Remove it`);

type Cluster = Pick<ClusterDeclaration, "places" | "args"> & { datastore: string };

/** Returns errors for lost regions that depend on the cluster's members or on its type. */
export function lostRegionErrors({ places, args, datastore }: Cluster): string[] {
  const lost = lostRegionsOf(args);
  const errors: string[] = [];
  if (places.every((place) => lost.some(({ name }) => name === regionOf(place, args))))
    errors.push("regions cannot all be lost, because no member would remain. Restore a backup into a new cluster");
  if (datastore !== "galera" && lost.some(({ acceptDataLoss }) => acceptDataLoss))
    errors.push(
      "regions: acceptDataLoss can be used only with Galera. Wait for the region, or restore a backup into a new cluster",
    );
  return errors;
}

/** A set of members that needs `needed` of them to keep working. */
interface Quorum {
  title: string;
  members: MemberPlacement[];
  needed: number;
}

const majorityOf = (title: string, members: MemberPlacement[]): Quorum => ({
  title,
  members,
  needed: Math.floor(members.length / 2) + 1,
});

function quorumsOf({ places, datastore }: Cluster): Quorum[] {
  const stateful = places.filter(({ hasNoVolume }) => !hasNoVolume);
  const groups = [...new Set(stateful.map(({ group }) => group))].map((title) => ({
    title,
    members: stateful.filter(({ group }) => group === title),
  }));
  if (datastore !== "redis") return groups.map(({ title, members }) => majorityOf(title, members));
  const primaries = groups.map(({ members }) => members[0]!);
  return [majorityOf("the primaries", primaries), ...groups.map((shard) => ({ ...shard, needed: 1 }))];
}

/** Returns a warning for each region whose loss would stop the cluster. */
export function quorumWarnings(cluster: Cluster): string[] {
  const { args, places } = cluster;
  const regions = [...new Set(places.map((place) => regionOf(place, args)))].filter((name) => name !== undefined);
  const advice = regions.length < 3 ? "Add a third region" : "Spread the members evenly over the regions";
  return regions.flatMap((region) => {
    const effects = cluster.datastore === "cassandra" ? rackEffects(regions) : quorumEffects(cluster, region);
    return effects.length === 0 ? [] : [`losing ${region} would lose quorum: ${effects.join("; ")}. ${advice}`];
  });
}

const rackEffects = (regions: string[]): string[] =>
  regions.length < 3 ? ["it can hold two of a row's three replicas"] : [];

const quorumEffects = (cluster: Cluster, region: string): string[] =>
  quorumsOf(cluster).flatMap(({ title, members, needed }) => {
    const count = members.filter((place) => regionOf(place, cluster.args) === region).length;
    return members.length - count >= needed ? [] : [`it has ${count} of the ${members.length} members of ${title}`];
  });
