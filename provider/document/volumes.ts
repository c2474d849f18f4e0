import type { Inputs } from "./inputs";
import { settingsOfMember } from "./regions";
import { isUnknown } from "./unknowns";

type Raw = Record<string, unknown>;

/** The requested size and type of a member's volume. A size of 0 means no volume. Unknown values are omitted. */
export interface VolumeSpec {
  size?: number;
  type?: string;
}

/** Returns the requested size and type of a member's volume. `servers.volumes` holds the overrides, by member name. */
export function requestedVolumeOf(servers: Raw, name: string): VolumeSpec {
  if (isUnknown(servers) || isUnknown(servers.volumes)) return {};
  const roleVolume = (servers.volumes as Record<string, Raw> | undefined)?.[name];
  const { size, type } = roleVolume ?? { size: servers.volumeSize, type: settingsOfMember(servers, name).volumeType };
  return { ...(typeof size === "number" && { size }), ...(typeof type === "string" && !isUnknown(type) && { type }) };
}

/** Returns the requested growth of a member's volume in GiB: negative if it would shrink, and 0 while it is unknown. */
export function volumeGrowthOf(previous: Raw, desired: Raw, name: string): number {
  const [before, after] = [requestedVolumeOf(previous, name).size, requestedVolumeOf(desired, name).size];
  return before === undefined || after === undefined ? 0 : after - before;
}

/** Returns the new size of a member's volume in GiB, or undefined if it does not grow. */
export const grownVolumeSize = (previous: Raw, desired: Raw, name: string): number | undefined =>
  volumeGrowthOf(previous, desired, name) > 0 ? requestedVolumeOf(desired, name).size : undefined;

/** Returns the name of the argument that sets the size or type of a member's volume. */
export function volumeArgumentName(servers: Raw, name: string, key: keyof VolumeSpec): string {
  const value = requestedVolumeOf(servers, name)[key];
  if (value === { size: servers.volumeSize, type: servers.volumeType }[key]) return `volume.${key}`;
  return key === "type" && value === settingsOfMember(servers, name).volumeType ? "regions" : "volumes";
}

/** Returns the names of the members whose volume ID changes while their server ID stays the same. */
export const membersWithSwappedVolume = (before: Inputs["members"], after: Inputs["members"]): string[] =>
  after
    .filter(({ volume }) => !isUnknown(volume))
    .filter(({ name, server, volume }) =>
      before.some((old) => old.name === name && old.server === server && old.volume !== volume),
    )
    .map(({ name }) => name);
