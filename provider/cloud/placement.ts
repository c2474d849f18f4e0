import type { Member } from "../planning/spec";

/**
 * A server's hypervisor host and availability zone. `host` is Nova's opaque host ID, which is the same for all of a
 * project's servers on that host.
 */
export interface Place {
  host: string;
  zone?: string;
}

/** Returns a member's server group as the components name it: the member's name without its number. */
const serverGroupOf = (member: string): string => member.replace(/-\d+$/, "");

/**
 * Returns a warning for each server group whose placement violates the requested locality or zones. Nova itself may
 * violate a soft policy, and a manual migration may violate a hard one. Unknown hosts and zones are ignored.
 */
export function broken(
  members: string[],
  places: Record<string, Place | undefined>,
  asked: { locality?: unknown; availabilityZones?: unknown },
): string[] {
  const groups = grouped(members, serverGroupOf);
  const locality = String(asked.locality ?? "soft-anti-affinity");
  const apart = groups.flatMap((together) => {
    const byHost = grouped(together, (member) => places[member]?.host || undefined);
    if (locality.endsWith("anti-affinity"))
      return byHost
        .filter(({ length }) => length > 1)
        .map((on) => `${on.join(", ")} are on one host: it takes all of them along when it fails`);
    return byHost.length > 1 ? [`${together.join(", ")} are on ${byHost.length} hosts, not on one`] : [];
  });
  const spread = Array.isArray(asked.availabilityZones) && new Set(asked.availabilityZones).size > 1;
  const zones = spread
    ? groups.flatMap((together) => {
        const byZone = grouped(together, (member) => places[member]?.zone || undefined);
        return byZone.length === 1 && byZone[0]!.length === together.length && together.length > 1
          ? [`${together.join(", ")} are all in the zone ${places[together[0]!]!.zone}`]
          : [];
      })
    : [];
  return [
    ...apart.map((what) => `locality ${locality}: ${what}${mended}`),
    ...zones.map((what) => `availabilityZones: ${what}${mended}`),
  ];
}

/** The remedy appended to each warning. It helps only if another host has capacity by now. */
const mended = ". To have one moved, name it in `replace` and run `pulumi up`: Nova chooses anew where its server is";

/** Groups members by key, and omits those without one. */
function grouped(members: string[], key: (member: string) => string | undefined): string[][] {
  const found = new Map<string, string[]>();
  for (const member of members) {
    const word = key(member);
    if (word !== undefined) found.set(word, [...(found.get(word) ?? []), member]);
  }
  return [...found.values()];
}

/** Returns the placement of each member's server, or undefined for a server whose lookup fails. */
export const placesOf = async (
  members: Member[],
  placeOf: (server: string) => Promise<Place | undefined>,
): Promise<Record<string, Place | undefined>> =>
  Object.fromEntries(
    await Promise.all(
      members.map(async ({ name, server }) => [name, await placeOf(server).catch(() => undefined)] as const),
    ),
  );
