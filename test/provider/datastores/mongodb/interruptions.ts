import { memberGroupNameOf, memberHasDataVolume } from "../../../../provider/datastores/mongodb/roles";
import { isServingClients, type RunningStatus } from "../../../../provider/datastores/mongodb/status";
import type { Step } from "../../../../provider/planning/step";
import { after, copied, reshard, stop } from "./model";
import { reconfigure, stagesOf, stepDown } from "./replication";
import { startEmpty, type Seen } from "./server";

/** Returns the state after each action, both with and without a power loss on the member. */
function stages(observed: Seen, name: string, acts: ((now: Seen) => void)[]): Seen[] {
  let now = observed;
  return acts.flatMap((act) => {
    now = copied(now);
    act(now);
    const killed = copied(now);
    stop(killed, name);
    return [now, killed];
  });
}

const unmarked = { hasHadData: false, left: false };

/** Returns the states of a newly initiated replica set that has no administrator or no volume marker yet. */
function halfInitiated(observed: Seen, step: Step, wanted: string[]): Seen[] {
  const [name] = step.on as [string];
  return stages(observed, name, [
    (now) => startEmpty(now, name),
    (now) => void Object.assign(now, after(observed, step, wanted, [name]), {}),
    (now) => void Object.assign(now[name]!, unmarked),
    (now) => void Object.assign(now[name]!, { secured: false }),
  ]);
}

/** Returns the states of a leaving member: removed from its set, then marked, but not yet stopped. */
function halfOut(observed: Seen, name: string, { argument: what }: Step): Seen[] {
  if (!memberHasDataVolume(name)) return [];
  const group = memberGroupNameOf(name);
  return stages(observed, name, [
    ...(what === "shard"
      ? []
      : [(now: Seen) => stepDown(now, name), (now: Seen) => reconfigure(now, group, { remove: name })]),
    (now: Seen) => void Object.assign(now[name]!, { hasHadData: true, left: true }),
  ]);
}

/** Returns the possible intermediate states if `step` is interrupted on its first member. */
export function during(observed: Seen, step: Step, wanted: string[]): Seen[] {
  const [name] = step.on as [string];
  switch (step.do) {
    case "bootstrap":
    case "initiate":
      return halfInitiated(observed, step, wanted);
    case "join":
      return stages(observed, name, stagesOf(observed, name).slice(0, -1));
    case "start": {
      const begun = copied(observed);
      const self = after(observed, step, wanted, [name])[name] as RunningStatus;
      begun[name] = { ...self, is: "starting", was: self } as Seen[string];
      return [begun];
    }
    case "drain": {
      const { argument: what = "" } = step;
      const draining = copied(observed);
      reshard(draining, "a drain", ({ shards }) => ({ shards: { ...shards, [what]: "drains" } }));
      const marked = (statuses: Seen): Seen => ({
        ...copied(statuses),
        ...Object.fromEntries(step.on.map((each) => [each, { ...statuses[each]!, left: true }])),
      });
      // Earlier releases marked the members before the drain began.
      return [marked(observed), marked(draining), draining];
    }
    case "clean":
      return [{ ...copied(observed), [name]: { ...observed[name]!, data: false } as Seen[string] }];
    case "restart":
    case "resize":
    case "rebuild":
      if (step.argument === "idle" || !isServingClients(observed[name]!)) return [];
      return stages(observed, name, [(now) => stepDown(now, name)]);
    case "leave":
      return halfOut(observed, name, step);
    // Marked first, then stopped.
    case "hold":
      return [{ ...copied(observed), [name]: { ...observed[name]!, held: true } as Seen[string] }];
    default:
      return [];
  }
}
