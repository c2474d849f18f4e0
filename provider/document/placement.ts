import { settingsOfMember } from "./regions";
import { hasUnknown, isUnknown } from "./unknowns";
import { requestedVolumeOf } from "./volumes";

/**
 * A member's zone, volume type and root disk, both as requested (`asked`) and as the cloud reports them (`has`). A requested value
 * is absent if the cloud may choose. A reported value is absent if the cloud did not return it.
 */
export interface ObservedPlacement {
  asked: Partial<Record<keyof typeof labels, string | number>>;
  has: Partial<Record<keyof typeof labels, string | number>>;
}

const labels = {
  zone: "zone",
  volumeType: "volume type",
  rootDisk: "root disk",
  rootVolumeSize: "root volume size",
  rootVolumeType: "root volume type",
} as const;

/**
 * Describes how each misplaced member has to move, such as "zone az1 to az2". A member is misplaced if its zone,
 * volume type or root disk is not the requested one. Members that are still being created are skipped, because their placement is
 * unknown.
 */
export function describeMisplacedMembers(placements: Record<string, ObservedPlacement>): Record<string, string> {
  const differences = Object.entries(placements).map(([name, member]) => [name, differencesOf(member).join(", ")]);
  return Object.fromEntries(differences.filter(([, description]) => description !== "")) as Record<string, string>;
}

function differencesOf({ asked, has }: ObservedPlacement): string[] {
  // An administrator may also request a specific host, as `zone:host`.
  const desired = { ...asked, zone: asked.zone?.toString().split(":")[0] };
  const isKnown = (value: string | number | undefined) => value !== undefined && value !== "" && !isUnknown(value);
  return (Object.keys(labels) as (keyof typeof labels)[])
    .filter((key) => isKnown(desired[key]) && isKnown(has[key]) && desired[key] !== has[key])
    .map((key) => `${labels[key]} ${has[key]} to ${desired[key]}`);
}

/** Returns the names of the changed arguments that set zones, volume types or root volumes. */
export function changedPlacementArguments(
  previous: Record<string, unknown>,
  desired: Record<string, unknown>,
  staying: string[],
): string[] {
  if (isUnknown(desired) || isUnknown(desired.memberOverrides)) return [];
  const zoneOf = ({ memberOverrides }: Record<string, unknown>, name: string) =>
    (memberOverrides as Record<string, { zone?: unknown }> | undefined)?.[name]?.zone;
  const differs = (one: unknown, other: unknown) => !hasUnknown(other) && JSON.stringify(one) !== JSON.stringify(other);
  const movedMembers = staying.filter((name) => differs(zoneOf(previous, name), zoneOf(desired, name)));
  const hasNewVolumeType = staying.some((name) =>
    differs(requestedVolumeOf(previous, name).type, requestedVolumeOf(desired, name).type),
  );
  const hasNewRegionalPlacement = staying.some((name) =>
    ["availabilityZones", "volumeType"].some(
      (key) =>
        !differs(previous[key], desired[key]) &&
        differs(settingsOfMember(previous, name)[key], settingsOfMember(desired, name)[key]),
    ),
  );
  return [
    hasNewRegionalPlacement && "regions",
    differs(previous.availabilityZones, desired.availabilityZones) && "availabilityZones",
    differs(previous.volumeType, desired.volumeType)
      ? "volume.type"
      : hasNewVolumeType && !hasNewRegionalPlacement && !hasUnknown(desired) && "volumes",
    differs(previous.rootVolume, desired.rootVolume) && "rootVolume",
    ...movedMembers.map((name) => `memberOverrides.${name}.zone`),
  ].filter((argument) => argument !== false);
}

/** Advice on how to move members to another zone or volume type. Only one member may be down, so each run moves one. */
export const adviceOnMovingMembers = "add one member to `replace` per `pulumi up`";
