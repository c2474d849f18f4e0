import { memberGroupNameOf } from "../../../provider/datastores/mongodb/roles";
import { isServingClients, type Status } from "../../../provider/datastores/mongodb/status";
import type { Step } from "../../../provider/planning/step";
import { defaultCaNames } from "../../../provider/security/authorities";
import { after as simulated } from "../../provider/datastores/mongodb/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

type Seen = Record<string, Status>;

/** Returns the statuses that the simulation predicts after the step. */
export function after(observed: Seen, step: Step, wanted: string[], authorities = defaultCaNames): Seen {
  // The replica set stored on a member that is down cannot be observed.
  const isBlind = step.do === "start" && step.on.some((name) => !name.includes("router"));
  return certifiedAfter(
    observed,
    step,
    isBlind ? structuredClone(observed) : simulated(observed, step, wanted),
    authorities,
    true,
  );
}

/** Copies unpredictable values from the observation: an image's version, and the state of a starting replica set. */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (cameWithBoot(before, step, observed)) Object.assign(expected, observed);
  const started =
    step.do === "start" ? step.on.filter((name) => observed[name]!.is === "up").map(memberGroupNameOf) : [];
  for (const [name, status] of Object.entries(observed)) {
    const then = expected[name];
    if (step.do === "install" && then && "installed" in then && "installed" in status) then.version = status.version;
    if (started.includes(memberGroupNameOf(name)) || before[name]?.is === "starting") expected[name] = status;
  }
}

/** Removes what a simulation cannot know: IDs, times, sizes, election results, and the views of removed members. */
function comparable(status: Status): object {
  const { was: _, ...shown } = status as Status & { was?: unknown };
  if (shown.is !== "up") return shown;
  const {
    hasNoPrimary: _none,
    set: _set,
    optime: _optime,
    space: _space,
    away: _away,
    features: _features,
    ...view
  } = shown;
  const state = view.state === "primary" ? "secondary" : view.state;
  return {
    ...view,
    state,
    voters: isServingClients(shown) && [...view.voters].sort(),
    others: isServingClients(shown) && view.others,
  };
}

export const alike = (statuses: Seen): Record<string, unknown> =>
  Object.fromEntries(Object.entries(statuses).map(([name, status]) => [name, comparable(status)]));
