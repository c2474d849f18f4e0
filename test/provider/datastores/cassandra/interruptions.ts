import { isServing, runningMembers, type RunningStatus } from "../../../../provider/datastores/cassandra/status";
import type { Step } from "../../../../provider/planning/step";
import { after, agree, copied, enter, marksOf, placesIn, stop, upOf, type Down, type Seen, type Status } from "./model";

const unmarked = { hasHadData: false, left: false };

/** Returns the states of a member that is streaming its data, including those after its server is killed. */
function halfIn(observed: Seen, name: string): Seen[] {
  const places = placesIn(observed);
  const marks = { ...marksOf(observed[name]!), ...unmarked };
  const shown = (status: Status, seenAs?: string): Seen => {
    const next = { ...copied(observed), [name]: status };
    agree(next, places);
    // Running members remember a joining member for 30 seconds.
    if (seenAs !== undefined)
      for (const [other, view] of runningMembers(Object.entries(next))) if (other !== name) view.ring[name] = seenAs;
    return next;
  };
  const was: RunningStatus = { ...upOf(name), ...marks, state: "joining" };
  const down: Down = { is: "down", data: true, ...marks, was };
  return [
    shown(was),
    shown({ is: "starting", ...marks, was }),
    shown(down),
    ...(places.includes(name) ? [] : [shown(down, "DJ")]),
  ];
}

/** Returns the states of a member that has its data but no marker yet, both running and killed. */
function unverified(observed: Seen, name: string): Seen[] {
  const runs = copied(observed);
  enter(runs, name, unmarked);
  const killed = copied(runs);
  stop(killed, name);
  return [runs, killed];
}

/** Returns the states of a member that has just started. It responds before it appears in its own ring. */
function justStarted(observed: Seen, name: string): Seen[] {
  const self = observed[name]!;
  const was = self.was ?? { ...upOf(name), ...marksOf(self) };
  return [
    { ...copied(observed), [name]: { is: "starting", ...marksOf(self), was } },
    { ...copied(observed), [name]: { ...was, ...marksOf(self), state: "gone", ring: {}, was } },
  ];
}

/** Returns the states of a member during and after its decommission, including those after its server is killed. */
function halfOut(observed: Seen, name: string): Seen[] {
  if (!isServing(observed[name]!)) {
    const stopped = copied(observed);
    stop(stopped, name);
    return [stopped];
  }
  const places = placesIn(observed);
  const shown = (change: object, left: string[]): Seen => {
    const next = copied(observed);
    // The volume is marked first, so that no later run mistakes the member for one that never joined.
    Object.assign(next[name]!, { hasHadData: true }, change);
    agree(next, left);
    return next;
  };
  const others = places.filter((each) => each !== name);
  const gone = shown({ state: "gone" }, others);
  const killed = copied(gone);
  killed[name] = { is: "down", data: true, ...marksOf(gone[name]!), was: gone[name] as RunningStatus };
  return [shown({ state: "leaving" }, places), gone, shown({ state: "gone", left: true }, others), killed];
}

/** Returns the possible intermediate states if `step` is interrupted on its first member. */
export function during(observed: Seen, step: Step, wanted: string[]): Seen[] {
  const [name] = step.on as [string];
  const shows = (change: object): Seen => ({
    ...copied(observed),
    [name]: { ...copied(observed)[name]!, ...change } as Status,
  });
  switch (step.do) {
    case "bootstrap":
      return [...unverified(observed, name), ...justStarted(observed, name)];
    case "join":
      return isServing(observed[name]!) ? [] : [...halfIn(observed, name), ...unverified(observed, name)];
    case "start":
      return isServing(observed[name]!) ? [] : justStarted(observed, name);
    case "secure": {
      const next = after(observed, step, wanted);
      for (const [, view] of runningMembers(Object.entries(next)))
        view.secured = (observed[name] as RunningStatus).secured;
      return [next];
    }
    // The `left` marker stays until all of the member's data is gone.
    case "clean":
      return [shows({ hasHadData: true, left: true }), shows({ hasHadData: true, left: true, data: false })];
    case "restart":
    case "resize":
    case "rebuild": {
      if (step.argument === "idle") return [];
      const stopped = copied(observed);
      stop(stopped, name);
      return [stopped];
    }
    case "leave":
      return halfOut(observed, name);
    // Marked first, then stopped.
    case "hold":
      return [shows({ held: true })];
    default:
      return [];
  }
}
