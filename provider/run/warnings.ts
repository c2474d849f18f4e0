import type { NovaAccess } from "../cloud/access";
import { findPlacementViolations, readPlacements } from "../cloud/placement";
import type { Inputs } from "../document/inputs";
import { settingsInRegion } from "../document/regions";
import { memberNamesOf } from "../planning/spec";

/**
 * Returns warnings about servers that are not on the requested hosts or zones, and logs each warning that is new. If
 * Nova reports no server's placement, returns the previous warnings (`before`).
 */
export async function placementWarnings(
  { owner, members, servers }: Inputs,
  cloud: NovaAccess,
  before?: string[],
): Promise<string[] | undefined> {
  const places = await readPlacements(members, async (server, region) => (await cloud(region))?.server(server));
  if (Object.values(places).every((place) => place === undefined)) return before;
  const warnings = [...new Set(members.map(({ region }) => region))].flatMap((region) => {
    const local = memberNamesOf({ members: members.filter((member) => member.region === region) });
    return findPlacementViolations(local, places, settingsInRegion(servers, region));
  });
  for (const warning of warnings.filter((each) => !before?.includes(each)))
    console.log(`[${owner.cluster}] warning: ${warning}`);
  return warnings;
}
