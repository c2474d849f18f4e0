import { groupOf } from "../../../provider/datastores/mongodb/roles";
import { serves, type Sight } from "../../../provider/datastores/mongodb/sight";
import type { Step } from "../../../provider/planning/step";
import { only } from "../../../provider/security/authorities";
import { after as simulated } from "../../provider/datastores/mongodb/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

type Seen = Record<string, Sight>;

/** What the simulated guests show once the step is done. */
export function after(seen: Seen, step: Step, wanted: string[], authorities = only): Seen {
  // No look shows the replica set that lies on the volume of a member which is down.
  const isBlind = step.do === "start" && step.on.some((name) => !name.includes("router"));
  return certifiedAfter(seen, step, isBlind ? structuredClone(seen) : simulated(seen, step, wanted), authorities, true);
}

/** What nothing tells before: which version an image has, and what a replica set is like whose members start. */
export function untold(before: Seen, step: Step, expected: Seen, seen: Seen): void {
  if (cameWithBoot(before, step, seen)) Object.assign(expected, seen);
  const started = step.do === "start" ? step.on.filter((name) => seen[name]!.is === "up").map(groupOf) : [];
  for (const [name, sight] of Object.entries(seen)) {
    const then = expected[name];
    if (step.do === "install" && then && "installed" in then && "installed" in sight) then.version = sight.version;
    if (started.includes(groupOf(name)) || before[name]?.is === "starting") expected[name] = sight;
  }
}

/** What a simulation cannot know is left out: ids, times and sizes, who wins an election, and what outsiders remember. */
function comparable(sight: Sight): object {
  const { was: _, ...shown } = sight as Sight & { was?: unknown };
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
  return { ...view, state, voters: serves(shown) && [...view.voters].sort(), others: serves(shown) && view.others };
}

export const alike = (sights: Seen): Record<string, unknown> =>
  Object.fromEntries(Object.entries(sights).map(([name, sight]) => [name, comparable(sight)]));
