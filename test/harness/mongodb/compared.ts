import { groupOf } from "../../../provider/datastores/mongodb/roles";
import { isServing, type Status } from "../../../provider/datastores/mongodb/status";
import type { Step } from "../../../provider/planning/step";
import { defaultAuthorities } from "../../../provider/security/authorities";
import { after as simulated } from "../../provider/datastores/mongodb/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

type Seen = Record<string, Status>;

/** What the simulated guests show once the step is done. */
export function after(observed: Seen, step: Step, wanted: string[], authorities = defaultAuthorities): Seen {
  // No look shows the replica set that lies on the volume of a member which is down.
  const isBlind = step.do === "start" && step.on.some((name) => !name.includes("router"));
  return certifiedAfter(
    observed,
    step,
    isBlind ? structuredClone(observed) : simulated(observed, step, wanted),
    authorities,
    true,
  );
}

/** What nothing tells before: which version an image has, and what a replica set is like whose members start. */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (cameWithBoot(before, step, observed)) Object.assign(expected, observed);
  const started = step.do === "start" ? step.on.filter((name) => observed[name]!.is === "up").map(groupOf) : [];
  for (const [name, status] of Object.entries(observed)) {
    const then = expected[name];
    if (step.do === "install" && then && "installed" in then && "installed" in status) then.version = status.version;
    if (started.includes(groupOf(name)) || before[name]?.is === "starting") expected[name] = status;
  }
}

/** What a simulation cannot know is left out: ids, times and sizes, who wins an election, and what outsiders remember. */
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
    voters: isServing(shown) && [...view.voters].sort(),
    others: isServing(shown) && view.others,
  };
}

export const alike = (statuses: Seen): Record<string, unknown> =>
  Object.fromEntries(Object.entries(statuses).map(([name, status]) => [name, comparable(status)]));
