import type { NovaClient } from "../cloud/nova";
import { findPlacementViolations, readPlacements } from "../cloud/placement";
import type { Inputs } from "../document/inputs";
import { memberNamesOf } from "../planning/spec";

/**
 * Returns warnings about servers that are not on the requested hosts or zones, and logs each warning that is new. If
 * Nova reports no server's placement, returns the previous warnings (`before`).
 */
export async function placementWarnings(
  { owner, members, servers }: Inputs,
  cloud: () => Promise<NovaClient | undefined>,
  before?: string[],
): Promise<string[] | undefined> {
  const nova = await cloud().catch(() => undefined);
  const places = nova && (await readPlacements(members, (server) => nova.server(server)));
  if (!places || Object.values(places).every((place) => place === undefined)) return before;
  const warnings = findPlacementViolations(memberNamesOf({ members }), places, servers);
  for (const warning of warnings.filter((each) => !before?.includes(each)))
    console.log(`[${owner.cluster}] warning: ${warning}`);
  return warnings;
}
