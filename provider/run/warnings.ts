import type { Cloud } from "../cloud/nova";
import { findPlacementViolations, readPlacements } from "../cloud/placement";
import type { Inputs } from "../document/inputs";
import { memberNamesOf } from "../planning/spec";

/**
 * Returns warnings about servers that violate the requested placement, and logs the new ones. Returns the previous
 * warnings if the cloud does not report the placement.
 */
export async function placementWarnings(
  { owner, members, servers }: Inputs,
  cloud: () => Promise<Cloud | undefined>,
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
