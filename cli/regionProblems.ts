import type { Outputs } from "../provider/document/inputs";
import type { HealthProblem } from "./status";

/** Returns a problem for each region that is marked as lost, and for each in which no member can be reached. */
export function regionProblems({ members, regions }: Outputs, isReached: (name: string) => boolean): HealthProblem[] {
  const all = new Set(members.flatMap(({ region }) => region ?? []));
  const unreachable = [...all].filter((name) => !members.some((each) => each.region === name && isReached(each.name)));
  // If no region responds, the fault is more likely near the caller.
  const messages = (unreachable.length < all.size ? unreachable : []).map(
    (name) =>
      `no member in ${name} can be reached. To carry on without that region, set \`lost: true\` on it in \`regions\``,
  );
  const lost = (regions?.lost ?? []).map(
    (name) => `${name} is marked as lost. Remove \`lost\` when it is back, or remove the region if it is gone for good`,
  );
  return [...messages, ...lost].map((what) => ({ member: null, what, next: null }));
}
