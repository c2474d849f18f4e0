import { createHash } from "node:crypto";
import type { Member } from "../../../planning/spec";
import type { Options } from "../options";

type ProviderOption = [name: string, value: string];

/** While a member joins, the cluster commits nothing for up to two and a half of these periods. The default is 1 s. */
const fastRejoin: ProviderOption[] = [["evs.join_retrans_period", "PT0.25S"]];

/** A link between regions may stall for some seconds, which must not exclude a member. */
const wideAreaTimeouts: ProviderOption[] = [
  ["evs.suspect_timeout", "PT10S"],
  ["evs.inactive_timeout", "PT30S"],
  ["evs.install_timeout", "PT15S"],
];
/** With the default windows, only two messages can be under way, however long a round trip takes. */
const wideAreaWindows: ProviderOption[] = [
  ["evs.send_window", "512"],
  ["evs.user_send_window", "256"],
];

/**
 * Adds the provider options that the cluster's other arguments imply. The options in a group limit each other, so the
 * whole group is left out if the user sets one of them.
 */
export function withImpliedProviderOptions(
  given: ProviderOption[],
  { hasEndpoint, spansRegions }: Options,
): ProviderOption[] {
  const groups = [hasEndpoint && fastRejoin, spansRegions && wideAreaTimeouts, spansRegions && wideAreaWindows].filter(
    (group) => group !== undefined,
  );
  const isGiven = ([name]: ProviderOption) => given.some(([key]) => key === name);
  return [...groups.filter((group) => !group.some(isGiven)).flat(), ...given];
}

/**
 * Returns the Galera segment of a member's region, from 1 to 255. It is derived from the region's name, so that adding
 * or removing another region restarts no member. If two names give the same number, the later name takes the next.
 */
export function segmentOf({ region }: Member, members: Member[]): number | undefined {
  if (region === undefined) return undefined;
  const segments = new Map<string, number>();
  for (const name of [...new Set([region, ...members.flatMap((member) => member.region ?? [])])].sort()) {
    let segment = (createHash("sha256").update(name).digest().readUInt32BE() % 255) + 1;
    while ([...segments.values()].includes(segment)) segment = (segment % 255) + 1;
    segments.set(name, segment);
  }
  return segments.get(region);
}
