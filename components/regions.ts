import type * as pulumi from "@pulumi/pulumi";
import type { ClusterArgs } from "./arguments";
import type { ClusterDeclaration, ClusterSpec, MemberPlacement } from "./spec";

/** An OpenStack region in which a cluster has members. Its settings override the cluster-wide arguments. */
export interface RegionArgs {
  /** Name of the region in the cloud's service catalogue. */
  name: string;
  /**
   * Network of the members in this region, by name or id. It must be routed to the networks of the other regions,
   * without NAT.
   *
   * @default The cluster's `network`.
   */
  network?: pulumi.Input<string>;
  /**
   * Subnet of that network, by name or id.
   *
   * @default The cluster's `subnet`.
   */
  subnet?: pulumi.Input<string>;
  /**
   * Nova flavor, by name or id.
   *
   * @default The cluster's `flavor`.
   */
  flavor?: pulumi.Input<string>;
  /**
   * Glance image, by name or id. It must have the same release of Debian as the images of the other regions.
   *
   * @default The cluster's `image`.
   */
  image?: pulumi.Input<string>;
  /**
   * Cinder type of the data volumes.
   *
   * @default The cluster's `volume.type`.
   */
  volumeType?: pulumi.Input<string>;
  /**
   * Availability zones to which the region's members are assigned round-robin.
   *
   * @default The cluster's `availabilityZones`.
   */
  availabilityZones?: pulumi.Input<string>[];
  /**
   * Whether to carry on without this region. Its members are removed from the cluster, and stop their databases if they
   * return. Its API is not called, and its servers and volumes are kept. Remove this property to let the members rejoin.
   *
   * @default `false`
   */
  lost?: boolean;
  /**
   * Allows a Galera cluster to start again without a `lost` region that had the majority. The cluster then lacks any
   * writes that only this region has.
   *
   * @default `false`
   */
  acceptDataLoss?: boolean;
}

/** The members of a cluster in one region. */
export interface RegionOutputs {
  /** Names of the members. */
  members: string[];
  /** Id of the members' Neutron security group in this region, to which you can add your own rules. */
  securityGroupId: string;
}

type Layout = Pick<ClusterArgs, "regions" | "memberOverrides">;

/** Returns a member's region, or undefined if the cluster has no `regions`. */
export const regionOf = ({ name, zoneIndex }: MemberPlacement, { regions, memberOverrides }: Layout) =>
  regions && (memberOverrides?.[name]?.region ?? regions[zoneIndex % regions.length]!.name);

export const lostRegionsOf = ({ regions = [] }: Layout): RegionArgs[] => regions.filter(({ lost }) => lost);

export const isInLostRegion = (place: MemberPlacement, args: Layout): boolean =>
  lostRegionsOf(args).some(({ name }) => name === regionOf(place, args));

/** Returns the members that belong to the cluster now, which excludes those in lost regions. */
export const activePlacesOf = ({ places, args }: Pick<ClusterDeclaration, "places" | "args">): MemberPlacement[] =>
  places.filter((place) => !isInLostRegion(place, args));

/**
 * Splits a cluster into one specification for each region that has members. Each has only that region's members, and
 * arguments with the region's settings applied. A cluster without `regions` is returned as it is.
 */
export function splitByRegion(spec: ClusterSpec): ClusterSpec[] {
  const { regions } = spec.args;
  if (regions === undefined) return [spec];
  const parts = regions.map((region, index): ClusterSpec => {
    const places = spec.places
      .filter((place) => regionOf(place, spec.args) === region.name)
      .map((place) => ({ ...place, zoneIndex: Math.floor(place.zoneIndex / regions.length) }));
    const args = { ...spec.args, ...argumentsInRegion(spec.args, region, places) };
    return { ...spec, places, args, region: { name: region.name, isFirst: index === 0, isLost: region.lost === true } };
  });
  return parts.filter(({ places }) => places.length > 0);
}

const argumentsInRegion = (args: ClusterArgs, region: RegionArgs, places: MemberPlacement[]) => ({
  network: region.network ?? args.network,
  subnet: region.subnet ?? args.subnet,
  flavor: region.flavor ?? args.flavor,
  image: region.image ?? args.image,
  volume: { ...args.volume, type: region.volumeType ?? args.volume.type },
  availabilityZones: region.availabilityZones ?? args.availabilityZones,
  memberOverrides: Object.fromEntries(
    Object.entries(args.memberOverrides ?? {}).filter(([member]) => places.some(({ name }) => name === member)),
  ),
});

/** Returns the server settings that describe a cluster's regions to the provider. */
export function regionSettingsOf({ args, places }: ClusterSpec): object {
  if (args.regions === undefined) return {};
  const overrides = Object.entries(args.memberOverrides ?? {})
    .map(([name, { region: _, ...others }]) => [name, others] as const)
    .filter(([, others]) => Object.keys(others).length > 0);
  return {
    regions: args.regions.map(({ lost: _, acceptDataLoss: __, ...settings }) => settings),
    memberRegions: Object.fromEntries(places.map((place) => [place.name, regionOf(place, args)])),
    memberOverrides: overrides.length === 0 ? undefined : Object.fromEntries(overrides),
  };
}

/** Returns the options that keep Pulumi from calling the API of a lost region, even to delete a resource. */
export const optionsInRegion = (
  { region }: Pick<ClusterSpec, "region">,
  options: pulumi.CustomResourceOptions,
): pulumi.CustomResourceOptions =>
  region?.isLost ? { ...options, ignoreChanges: ["*"], replaceOnChanges: [], retainOnDelete: true } : options;

/**
 * Returns the name and options of a resource that each region has. In the first region, it takes over the resource of
 * a cluster that had no `regions`.
 */
export function regionalResource(
  spec: Pick<ClusterSpec, "name" | "region">,
  name: string,
  options: pulumi.CustomResourceOptions,
): [name: string, options: pulumi.CustomResourceOptions] {
  const { region } = spec;
  if (region === undefined) return [name, options];
  const aliases = region.isFirst ? [{ name }] : undefined;
  return [`${spec.name}@${region.name}${name.slice(spec.name.length)}`, optionsInRegion(spec, { ...options, aliases })];
}
