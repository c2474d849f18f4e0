import type { Inputs } from "./inputs";
import { isUnknown } from "./unknowns";

type Raw = Record<string, unknown>;

/** What a member's volume is asked to be. A size of 0 is no volume. What is not known yet is left out. */
export interface Volume {
  size?: number;
  type?: string;
}

/** The volume of a member: that of its role, in `volumes`, or that which all have. */
export function volumeOf(servers: Raw, name: string): Volume {
  if (isUnknown(servers) || isUnknown(servers.volumes)) return {};
  const own = (servers.volumes as Record<string, Raw> | undefined)?.[name];
  const { size, type } = own ?? { size: servers.volumeSize, type: servers.volumeType };
  return { ...(typeof size === "number" && { size }), ...(typeof type === "string" && !isUnknown(type) && { type }) };
}

/** GiB by which a member's volume is to grow; negative where it is asked to be smaller, 0 while that is not known. */
export function growthOf(was: Raw, wanted: Raw, name: string): number {
  const [before, then] = [volumeOf(was, name).size, volumeOf(wanted, name).size];
  return before === undefined || then === undefined ? 0 : then - before;
}

/** GiB that a member's volume is to have from now on; undefined unless that is more than before. */
export const newSizeOf = (was: Raw, wanted: Raw, name: string): number | undefined =>
  growthOf(was, wanted, name) > 0 ? volumeOf(wanted, name).size : undefined;

/** The argument that gives a member's volume its size or its type. */
export function volumeArgument(servers: Raw, name: string, key: keyof Volume): string {
  const common = { size: servers.volumeSize, type: servers.volumeType }[key];
  return volumeOf(servers, name)[key] === common ? `volume.${key}` : "volumes";
}

/** Returns the names of the members that get another volume while they keep their server. */
export const withSwappedVolume = (before: Inputs["members"], after: Inputs["members"]): string[] =>
  after
    .filter(({ volume }) => !isUnknown(volume))
    .filter(({ name, server, volume }) =>
      before.some((old) => old.name === name && old.server === server && old.volume !== volume),
    )
    .map(({ name }) => name);
