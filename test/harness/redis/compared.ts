import { defaultAuthorities } from "../../../provider/security/authorities";
import { isUpOrStarting, type Status } from "../../../provider/datastores/redis/status";
import type { Step } from "../../../provider/planning/step";
import { after as simulated, type Seen } from "../../provider/datastores/redis/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

/** What the simulated guests show once the step is done. */
export const after = (observed: Seen, step: Step, wanted: string[], authorities = defaultAuthorities): Seen =>
  certifiedAfter(observed, step, simulated(observed, step, wanted), authorities, true);

/**
 * What nothing tells before: who was found dead meanwhile, whose link to its primary came up by itself, and what a
 * server turns out to be that was starting, that starts over its data, or that was silent: what one restart frees may
 * let others answer, too.
 */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (cameWithBoot(before, step, observed)) Object.assign(expected, observed);
  for (const [name, status] of Object.entries(observed)) {
    const then = expected[name];
    // Which version an image has.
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
 * What a simulation cannot know: how nodes are called, how much they hold, how far a replication has come, and who was
 * told of a node that is gone.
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
      // As what the model knows to come back.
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
