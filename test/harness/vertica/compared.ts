import type { Step } from "../../../provider/planning/step";
import { after as simulated, type Seen } from "../../provider/datastores/vertica/model";
import { cameWithBoot } from "../booted";

/** Returns the statuses that the simulation predicts after the step. */
export const after = (observed: Seen, step: Step, wanted: string[]): Seen => simulated(observed, step, wanted);

/** Copies unpredictable values: the catalog of a database that was down, and the outcome of running operations. */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  const startsAll = step.argument === "all" || step.do === "recover";
  const isUp = (name: string) => observed[name]!.is === "up";
  if ((startsAll && step.on.every(isUp)) || step.do === "wait" || cameWithBoot(before, step, observed))
    Object.assign(expected, observed);
}

/** Returns the fields to compare. The tests themselves check versions, certificates and notes. */
function comparable(status: Seen[string]): object {
  if (!("installed" in status)) return status;
  const { is, installed, mounted, configured, hasHadData, left, held, enrolled, hosts = [], listed = [] } = status;
  const host = { is, installed, mounted, configured, hasHadData, left, held, enrolled };
  const known = { hosts: [...hosts].sort(), listed: [...listed].sort() };
  if (status.is !== "up") return { ...host, ...known, data: status.is === "down" && status.data };
  return { ...host, ...known, nodes: status.nodes, ephemeral: [...status.ephemeral].sort(), kSafety: status.kSafety };
}

export const alike = (statuses: Seen): Record<string, unknown> =>
  Object.fromEntries(Object.entries(statuses).map(([name, status]) => [name, comparable(status)]));
