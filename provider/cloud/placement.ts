import type { Member } from "../planning/spec";

/**
 * A server's hypervisor host and availability zone. `host` is Nova's opaque host ID, which is the same for all of a
 * project's servers on that host.
 */
export interface ServerPlacement {
  host: string;
  zone?: string;
}

/** Returns a member's server group as the components name it: the member's name without its number. */
const serverGroupOf = (member: string): string => member.replace(/-\d+$/, "");

/**
 * Returns a warning for each server group whose placement violates the requested locality or zones. Nova itself may
 * violate a soft policy, and a manual migration may violate a hard one. Unknown hosts and zones are ignored.
 */
export function findPlacementViolations(
  members: string[],
  placements: Record<string, ServerPlacement | undefined>,
  requested: { locality?: unknown; availabilityZones?: unknown },
): string[] {
  const groups = groupBy(members, serverGroupOf);
  const locality = String(requested.locality ?? "soft-anti-affinity");
  const localityViolations = groups.flatMap((group) => {
    const byHost = groupBy(group, (member) => placements[member]?.host || undefined);
    if (locality.endsWith("anti-affinity"))
      return byHost
        .filter(({ length }) => length > 1)
        .map((colocated) => `${colocated.join(", ")} are on one host: it takes all of them along when it fails`);
    return byHost.length > 1 ? [`${group.join(", ")} are on ${byHost.length} hosts, not on one`] : [];
  });
  const wantsSeveralZones = Array.isArray(requested.availabilityZones) && new Set(requested.availabilityZones).size > 1;
  const zoneViolations = wantsSeveralZones
    ? groups.flatMap((group) => {
        const byZone = groupBy(group, (member) => placements[member]?.zone || undefined);
        return byZone.length === 1 && byZone[0]!.length === group.length && group.length > 1
          ? [`${group.join(", ")} are all in the zone ${placements[group[0]!]!.zone}`]
          : [];
      })
    : [];
  return [
    ...localityViolations.map((violation) => `locality ${locality}: ${violation}${moveRemedy}`),
    ...zoneViolations.map((violation) => `availabilityZones: ${violation}${moveRemedy}`),
  ];
}

/** The remedy appended to each warning. It helps only if another host has capacity by now. */
const moveRemedy =
  ". To have one moved, name it in `replace` and run `pulumi up`: Nova chooses anew where its server is";

/** Groups members by key, and omits those without one. */
function groupBy(members: string[], key: (member: string) => string | undefined): string[][] {
  const groups = new Map<string, string[]>();
  for (const member of members) {
    const groupKey = key(member);
    if (groupKey !== undefined) groups.set(groupKey, [...(groups.get(groupKey) ?? []), member]);
  }
  return [...groups.values()];
}

/** Returns the placement of each member's server, or undefined for a server whose lookup fails. */
export const readPlacements = async (
  members: Member[],
  readPlacement: (server: string) => Promise<ServerPlacement | undefined>,
): Promise<Record<string, ServerPlacement | undefined>> =>
  Object.fromEntries(
    await Promise.all(
      members.map(async ({ name, server }) => [name, await readPlacement(server).catch(() => undefined)] as const),
    ),
  );
