import { hasUnknown, isUnknown } from "./unknowns";
import { volumeOf } from "./volumes";

/**
 * The zone and the volume type that a member should have, and those that it has. One is left out where the cloud may
 * choose it, or does not say it.
 */
export interface Placed {
  asked: Partial<Record<"zone" | "volumeType", string>>;
  has: Partial<Record<"zone" | "volumeType", string>>;
}

const titles = { zone: "zone", volumeType: "volume type" } as const;

/**
 * Pure: says for each member that is not where it should be what is to change. Its server and volume have to be made
 * again for that. A member that is just being made is left out: nothing is known of it yet.
 */
export function moves(placed: Record<string, Placed>): Record<string, string> {
  const differences = Object.entries(placed).map(([name, member]) => [name, differencesOf(member).join(", ")]);
  return Object.fromEntries(differences.filter(([, words]) => words !== "")) as Record<string, string>;
}

function differencesOf({ asked, has }: Placed): string[] {
  // An administrator may ask for a host in the same word, `zone:host`.
  const wanted = { ...asked, zone: asked.zone?.split(":")[0] };
  const isKnown = (word: string | undefined) => word !== undefined && word !== "" && !isUnknown(word);
  return (["zone", "volumeType"] as const)
    .filter((key) => isKnown(wanted[key]) && isKnown(has[key]) && wanted[key] !== has[key])
    .map((key) => `${titles[key]} ${has[key]} to ${wanted[key]}`);
}

/** The arguments about where members should be that differ from before. */
export function movedArguments(
  was: Record<string, unknown>,
  wanted: Record<string, unknown>,
  stay: string[],
): string[] {
  if (isUnknown(wanted) || isUnknown(wanted.memberOverrides)) return [];
  const zoneOf = ({ memberOverrides }: Record<string, unknown>, name: string) =>
    (memberOverrides as Record<string, { zone?: unknown }> | undefined)?.[name]?.zone;
  const differs = (one: unknown, other: unknown) => !isUnknown(other) && JSON.stringify(one) !== JSON.stringify(other);
  const movedMembers = stay.filter((name) => differs(zoneOf(was, name), zoneOf(wanted, name)));
  const isRetyped = stay.some((name) => differs(volumeOf(was, name).type, volumeOf(wanted, name).type));
  return [
    differs(was.availabilityZones, wanted.availabilityZones) && "availabilityZones",
    differs(was.volumeType, wanted.volumeType) ? "volume.type" : isRetyped && !hasUnknown(wanted) && "volumes",
    ...movedMembers.map((name) => `memberOverrides.${name}.zone`),
  ].filter((argument) => argument !== false);
}

/** How people move members: a server and its volume go only while all others run, so one member with each run. */
export const oneByOne = "name one of them in `replace` with each `pulumi up`";
