import type { AddOnArguments } from "./addOns";
import { isUnknown } from "./unknowns";

type Raw = Record<string, unknown>;

/** The server settings of a cluster that has `regions`. */
export type RegionSettings = {
  /** Each region's name, with the settings in which it differs from the cluster. */
  regions?: ({ name: string } & Raw)[];
  /** The region of each member, including the members in lost regions. */
  memberRegions?: Record<string, string>;
};

/** Returns the requested region of a member, or undefined if the cluster has no `regions`. */
export const requestedRegionOf = (servers: Raw, member: string): string | undefined =>
  isUnknown(servers) ? undefined : (servers as RegionSettings).memberRegions?.[member];

/** Returns the server settings as if the whole cluster were in this region. */
export function settingsInRegion<Servers extends Raw>(servers: Servers, region: string | undefined): Servers {
  if (region === undefined || isUnknown(servers)) return servers;
  const { regions, memberRegions: _, ...common } = servers as Raw & RegionSettings;
  const { name: __, ...own } = regions?.find(({ name }) => name === region) ?? { name: region };
  return { ...common, ...own } as Servers;
}

/** Returns the server settings that apply to a member, before its own overrides. */
export const settingsOfMember = (servers: Raw, member: string): Raw =>
  settingsInRegion(servers, requestedRegionOf(servers, member));

/** Returns the members in lost regions, or undefined if no region is lost. */
export function lostMembersOf({ regions, servers }: Pick<AddOnArguments, "regions"> & { servers: Raw }) {
  if (regions?.lost === undefined) return undefined;
  const { memberRegions = {} } = servers as RegionSettings;
  const membersIn = (names: string[] = []) =>
    Object.keys(memberRegions).filter((name) => names.includes(memberRegions[name]!));
  return { names: membersIn(regions.lost), abandoned: membersIn(regions.acceptDataLoss) };
}
