import { defaultCaNames } from "../../../provider/security/authorities";
import { isUpOrStarting, type Status } from "../../../provider/datastores/redis/status";
import type { Step } from "../../../provider/planning/step";
import { after as simulated, type Seen } from "../../provider/datastores/redis/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

/** Returns the statuses that the simulation predicts after the step. */
export const after = (observed: Seen, step: Step, wanted: string[], authorities = defaultCaNames): Seen =>
  certifiedAfter(observed, step, simulated(observed, step, wanted), authorities, true);

/**
 * Copies unpredictable values from the observation: nodes that were marked as failed meanwhile, replication links that
 * came up by themselves, and the state of a server that was starting, starts with existing data, or was unresponsive.
 * One restart may free enough resources for other servers to respond too.
 */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (cameWithBoot(before, step, observed)) Object.assign(expected, observed);
  for (const [name, status] of Object.entries(observed)) {
    const then = expected[name];
    // The image determines the version.
    if (step.do === "install" && !step.note && then && "installed" in then && "installed" in status && status.version)
      then.version = status.version;
    if (status.is === "up" && then?.is === "up")
      Object.assign(then, { failed: status.failed, linked: then.linked || (then.role === "replica" && status.linked) });
    const was = before[name];
    if (
      (was?.is === "starting" || was?.is === "silent" || (step.do === "start" && was?.is === "down" && was.data)) &&
      isUpOrStarting(status)
    )
      expected[name] = status;
  }
}

/**
 * Removes the values that a simulation cannot know: node IDs, data sizes, replication offsets, and which members still
 * know a removed node.
 */
export function alike(statuses: Seen): Record<string, unknown> {
  const names = new Map(
    Object.entries(statuses).flatMap(([name, status]) =>
      "id" in status && status.id ? [[status.id, name] as const] : [],
    ),
  );
  const known = (ids: string[]) => ids.flatMap((id) => names.get(id) ?? []).sort();
  const told = (name: string, status: Status): unknown => {
    if (status.is === "down") {
      // The model keeps these fields for the member's next start.
      const { id: _, was: __, ...shown } = status as typeof status & { was?: unknown };
      return shown;
    }
    if (status.is === "silent") return { ...status, why: undefined };
    if (status.is !== "up") return status;
    return {
      ...status,
      id: name,
      of: status.of && names.get(status.of),
      knows: known(status.knows),
      failed: known(status.failed),
      offset: undefined,
      memory: undefined,
      unsaved: undefined,
    };
  };
  return Object.fromEntries(
    Object.entries(statuses)
      .sort()
      .map(([name, status]) => [name, told(name, status)]),
  );
}
