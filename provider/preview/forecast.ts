import type { Document } from "../document/changes";
import { interruptedRuns, possibleMembers, withArguments, type RunArguments } from "../document/journal";
import { madeAgain, planFromState, type Forecast, type Last } from "./storedPlan";

/** Predicts the steps of a run without connecting to any member. */
export function forecast(olds: Last, news: Document): Forecast {
  const runs = interruptedRuns(olds, news);
  return runs.length > 0 ? estimateAfter(runs, olds, news) : planFromState(olds, news);
}

/**
 * After an interrupted run the members are somewhere between the stored state and that run's goal, so both are planned
 * from. The preview shows the way back from that goal, or the original plan if the goal is still the same.
 *
 * A refusal based on either guess may be wrong, so it is left to the run, which observes the members. The exception is
 * `replace`, because Pulumi deletes that server before the run begins.
 */
function estimateAfter(runs: RunArguments[], olds: Last, news: Document): Forecast {
  const fromState = planFromState(olds, news);
  if (fromState.refused && madeAgain(olds.known, news).some((name) => news.replace?.includes(name))) return fromState;
  const goal = withArguments(olds, runs.at(-1)!);
  const known = possibleMembers(goal.members, runs, news.members);
  const fromGoal = planFromState({ ...goal, known, seen: {}, unreached: [], flavors: {}, images: {} }, news);
  const shown = [fromGoal, fromState].find(({ lines, refused }) => !refused && lines.length > 0);
  const warnings = fromState.refused ? [`warning: the run may be ${fromState.refused.message}`] : [];
  return { steps: [...fromState.steps, ...fromGoal.steps], lines: [...warnings, ...(shown?.lines ?? [])] };
}
