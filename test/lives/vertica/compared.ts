import type { Step } from "../../../provider/planning/step";
import { after as simulated, type Seen } from "../../provider/datastores/vertica/model";
import { cameWithBoot } from "../booted";

/** What the simulated guests show once the step is done. */
export const after = (seen: Seen, step: Step, wanted: string[]): Seen => simulated(seen, step, wanted);

/** What nothing tells before: the catalog of a database that was down, and what became of what was under way. */
export function untold(before: Seen, step: Step, expected: Seen, seen: Seen): void {
  const startsAll = step.what === "all" || step.do === "recover";
  const isUp = (name: string) => seen[name]!.is === "up";
  if ((startsAll && step.on.every(isUp)) || step.do === "wait" || cameWithBoot(before, step, seen))
    Object.assign(expected, seen);
}

/** What is compared. Versions, certificates and notes are left to the tests themselves. */
function comparable(sight: Seen[string]): object {
  if (!("installed" in sight)) return sight;
  const { is, installed, mounted, configured, hasHadData, left, held, enrolled, hosts = [], listed = [] } = sight;
  const host = { is, installed, mounted, configured, hasHadData, left, held, enrolled };
  const known = { hosts: [...hosts].sort(), listed: [...listed].sort() };
  if (sight.is !== "up") return { ...host, ...known, data: sight.is === "down" && sight.data };
  return { ...host, ...known, nodes: sight.nodes, ephemeral: [...sight.ephemeral].sort(), kSafety: sight.kSafety };
}

export const alike = (sights: Seen): Record<string, unknown> =>
  Object.fromEntries(Object.entries(sights).map(([name, sight]) => [name, comparable(sight)]));
