import { hasUnknown, isUnknown } from "./unknowns";
import { volumeOf } from "./volumes";

/**
 * A member's requested and actual zone and volume type. A value is absent if the cloud may choose it, or does not
 * report it.
 */
export interface Placed {
  asked: Partial<Record<"zone" | "volumeType", string>>;
  has: Partial<Record<"zone" | "volumeType", string>>;
}

const titles = { zone: "zone", volumeType: "volume type" } as const;

/**
 * Returns a description of the required move for each member that has the wrong zone or volume type. A move recreates
 * the member's server and volume. Members that are still being created are skipped, because their placement is unknown.
 */
export function moves(placed: Record<string, Placed>): Record<string, string> {
  const differences = Object.entries(placed).map(([name, member]) => [name, differencesOf(member).join(", ")]);
  return Object.fromEntries(differences.filter(([, words]) => words !== "")) as Record<string, string>;
}

function differencesOf({ asked, has }: Placed): string[] {
  // An administrator may also request a specific host, as `zone:host`.
  const wanted = { ...asked, zone: asked.zone?.split(":")[0] };
  const isKnown = (word: string | undefined) => word !== undefined && word !== "" && !isUnknown(word);
  return (["zone", "volumeType"] as const)
    .filter((key) => isKnown(wanted[key]) && isKnown(has[key]) && wanted[key] !== has[key])
    .map((key) => `${titles[key]} ${has[key]} to ${wanted[key]}`);
}

/** Returns the names of the placement arguments that changed. */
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

/** The instructions for moving members. Only one moves per run, because all the others must be running meanwhile. */
export const oneByOne = "add one member to `replace` per `pulumi up`";
