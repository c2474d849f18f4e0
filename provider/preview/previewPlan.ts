import type { InputsForPlanning } from "../document/changes";
import { interruptedRuns, membersPossiblyInCluster, withArgumentsOfRun, type RunArguments } from "../document/journal";
import { storedStatusesOf } from "../member/model";
import { memberNamesWhere } from "../member/status";
import { membersWithNewServer, planFromStoredState, type PreviewPlan, type StoredCluster } from "./storedPlan";

/** Predicts the steps of a run without connecting to any member. */
export function previewPlan(olds: StoredCluster, news: InputsForPlanning): PreviewPlan {
  const runs = interruptedRuns(olds, news);
  if (runs.length > 0) return estimateAfterInterruption(runs, olds, news);
  const stored = planFromStoredState(olds, news);
  return (stored.refused && planAssumingRecovery(olds, news)) ?? stored;
}

/**
 * Plans a change on the assumption that members stored as unresponsive have since recovered. The assumption is safe,
 * because the update observes them again and refuses to continue if they still do not respond.
 *
 * Returns undefined if no member was unresponsive. Also returns undefined if a server is being replaced, because Pulumi
 * deletes that server before the update can observe the members.
 */
function planAssumingRecovery(olds: StoredCluster, news: InputsForPlanning): PreviewPlan | undefined {
  const statuses = Object.entries(storedStatusesOf(olds));
  const silent = memberNamesWhere(statuses, ({ is }) => is === "silent");
  if (silent.length === 0 || replacesServer(olds, news)) return undefined;
  // A starting member counts as healthy if another member is up. A member without a status counts as healthy too.
  const isAnyUp = statuses.some(([, { is }]) => is === "up");
  const assumed = statuses.flatMap(([name, status]) => {
    if (!silent.includes(name)) return [[name, status]];
    return isAnyUp ? [[name, { ...status, is: "starting" }]] : [];
  });
  const plan = planFromStoredState({ ...olds, seen: Object.fromEntries(assumed) as StoredCluster["seen"] }, news);
  const warning = `warning: ${silent.join(", ")} did not respond when last observed; the run checks again and is refused if there is still no response`;
  return plan.refused ? plan : { ...plan, lines: [warning, ...plan.lines] };
}

/** Returns whether `replace` makes Pulumi delete a server before the cluster is updated. */
const replacesServer = ({ known }: StoredCluster, news: InputsForPlanning): boolean =>
  membersWithNewServer(known, news).some((name) => news.replace?.includes(name));

/**
 * Estimates the plan after an interrupted run. It is unknown how far that run got, so two plans are made:
 * - `fromGoal` assumes that the interrupted run completed its work. The preview shows this plan if it has steps.
 * - `fromState` assumes that the interrupted run changed nothing. The preview falls back to this plan.
 *
 * Both plans are guesses, so a refusal does not fail the preview. The update decides after observing the members. A
 * refusal of `fromState` does fail the preview if a server is being replaced, because Pulumi deletes that server before
 * the update begins.
 */
function estimateAfterInterruption(runs: RunArguments[], olds: StoredCluster, news: InputsForPlanning): PreviewPlan {
  const fromState = planFromStoredState(olds, news);
  if (fromState.refused && replacesServer(olds, news)) return fromState;
  const goal = withArgumentsOfRun(olds, runs.at(-1)!);
  const known = membersPossiblyInCluster(goal.members, runs, news.members);
  const fromGoal = planFromStoredState(
    { ...goal, known, seen: {}, unreached: [], flavors: {}, images: {}, restored: "assumed" },
    news,
  );
  const shown = [fromGoal, fromState].find(({ lines, refused }) => !refused && lines.length > 0);
  const warnings = fromState.refused ? [`warning: the run may be ${fromState.refused.message}`] : [];
  return { steps: [...fromState.steps, ...fromGoal.steps], lines: [...warnings, ...(shown?.lines ?? [])] };
}
