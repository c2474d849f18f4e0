import type { Member } from "../planning/spec";

/**
 * A server's hypervisor host and availability zone. `host` is Nova's opaque host ID, which is the same for all of a
 * project's servers on that host.
 */
export interface ServerPlacement {
  host: string;
  zone?: string;
}

/** Returns the name of a member's Nova server group, which is the member's name without its trailing number. */
const serverGroupOf = (member: string): string => member.replace(/-\d+$/, "");

/**
 * Returns warnings about servers whose hosts or zones violate the `locality` or `availabilityZones` argument. A
 * violation can arise if Nova cannot satisfy a soft policy, or if a server was migrated manually. Servers whose host or
 * zone is unknown are ignored.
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

/** The advice appended to each placement warning. Replacing a server moves it only if another host has capacity. */
const moveRemedy =
  ". To have one moved, name it in `replace` and run `pulumi up`: Nova chooses anew where its server is";

/** Groups member names by the result of `key`. Members for which `key` returns undefined are omitted. */
function groupBy(members: string[], key: (member: string) => string | undefined): string[][] {
  const groups = new Map<string, string[]>();
  for (const member of members) {
    const groupKey = key(member);
    if (groupKey !== undefined) groups.set(groupKey, [...(groups.get(groupKey) ?? []), member]);
  }
  return [...groups.values()];
}

/** Returns the host and zone of each member's server, by member name. The value is undefined if the lookup fails. */
export const readPlacements = async (
  members: Member[],
  readPlacement: (server: string, region?: string) => Promise<ServerPlacement | undefined>,
): Promise<Record<string, ServerPlacement | undefined>> =>
  Object.fromEntries(
    await Promise.all(
      members.map(
        async ({ name, server, region }) => [name, await readPlacement(server, region).catch(() => undefined)] as const,
      ),
    ),
  );
