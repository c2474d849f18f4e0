import { isServing, runningMembers, type RunningStatus } from "../../../../provider/datastores/cassandra/status";
import type { Step } from "../../../../provider/planning/step";
import { after, agree, copied, enter, marksOf, placesIn, stop, upOf, type Down, type Seen, type Status } from "./model";

const unmarked = { hasHadData: false, left: false };

/** What a member shows that gets its rows, and when its server is killed at that. */
function halfIn(observed: Seen, name: string): Seen[] {
  const places = placesIn(observed);
  const marks = { ...marksOf(observed[name]!), ...unmarked };
  const shown = (status: Status, seenAs?: string): Seen => {
    const next = { ...copied(observed), [name]: status };
    agree(next, places);
    // Those that run remember for half a minute who was joining.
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

/** What a member shows that has its rows, and no mark that says so: it runs, or is killed then. */
function unverified(observed: Seen, name: string): Seen[] {
  const runs = copied(observed);
  enter(runs, name, unmarked);
  const killed = copied(runs);
  stop(killed, name);
  return [runs, killed];
}

/** What a member shows that has just been started: it answers before it finds itself in its ring. */
function justStarted(observed: Seen, name: string): Seen[] {
  const self = observed[name]!;
  const was = self.was ?? { ...upOf(name), ...marksOf(self) };
  return [
    { ...copied(observed), [name]: { is: "starting", ...marksOf(self), was } },
    { ...copied(observed), [name]: { ...was, ...marksOf(self), state: "gone", ring: {}, was } },
  ];
}

/** What a member shows that hands over its rows, that has done so, and when its server is killed then. */
function halfOut(observed: Seen, name: string): Seen[] {
  if (!isServing(observed[name]!)) {
    const stopped = copied(observed);
    stop(stopped, name);
    return [stopped];
  }
  const places = placesIn(observed);
  const shown = (change: object, left: string[]): Seen => {
    const next = copied(observed);
    // Its volume is marked first: no later run takes it for one that never joined.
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

/** What the guests may show when `step` is cut on its first member, beside doing nothing and being done. */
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
    // The marker says that it left until there is nothing of its data any more.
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
