import { Refused } from "../errors";
import { memberNamesWhere, type MemberStatus, type Statuses } from "../member/status";
import type { DesiredBackups, DesiredClusterState } from "../planning/spec";
import { parallelSteps, type Step } from "../planning/step";
import { membersWithData, type BackupStatus, type BackupSupport, type RestoreStep } from "./support";

export type BackupAction =
  "open-store" | "schedule-backups" | "unschedule-backups" | "find-backup" | RestoreStep["do"] | "finish-restore";

type Status = MemberStatus & BackupStatus;

/** The facts about a cluster that the backup planner needs. */
export interface BackupPlanInput {
  support: Pick<BackupSupport<unknown>, "parts" | "restoreSteps">;
  desired: DesiredClusterState;
  observed: Record<string, Status>;
  holdsData(status: Status): boolean;
}

/** The steps that only set a server up. All others may start the database. */
const setupActions = ["wait", "fetch", "install", "mount", "configure"];
/** The steps of a restore that write only to a scratch folder. */
const scratchActions = ["download", "replay"];

/**
 * Adds the steps of a restore and of the backup schedule to a datastore's steps. The schedule comes last, so that a
 * store that is down never delays a repair of the database.
 */
export function addBackupSteps(input: BackupPlanInput, steps: Step[]): Step[] {
  if (input.desired.state === "stopped") return steps;
  const { first, beforeStart, afterStart } = planRestore(input);
  const startIndex = steps.findIndex((step) => !setupActions.includes(step.do));
  const split = startIndex === -1 ? steps.length : startIndex;
  // A step without members means that the run plans again, and that the cluster is not ready until then.
  const isComplete = steps.every(({ on }) => on.length > 0);
  const last = [...afterStart, ...planSchedule(input, steps)].map((step) => (isComplete ? step : { ...step, on: [] }));
  return [...first, ...steps.slice(0, split), ...beforeStart, ...steps.slice(split), ...last];
}

function planSchedule({ support, desired, observed }: BackupPlanInput, steps: Step[]): Step<BackupAction>[] {
  const members = membersWithData(support, desired.members);
  if (!desired.backups?.scheduled)
    return parallelSteps(
      "unschedule-backups",
      members.filter((name) => observed[name]?.backups === "unwanted"),
    );
  const newRootDisks = steps.flatMap((step) => (["install", "rebuild"].includes(step.do) ? step.on : []));
  const outdated = members.filter((name) => observed[name]?.backups !== undefined || newRootDisks.includes(name));
  if (outdated.length === 0) return [];
  return [
    { do: "open-store", on: outdated.slice(0, 1) },
    { do: "schedule-backups", on: outdated },
  ];
}

function planRestore(input: BackupPlanInput): Record<"first" | "beforeStart" | "afterStart", Step<BackupAction>[]> {
  const { support, desired } = input;
  const restore = desired.backups?.restore;
  const done = restore && finishedRestoreSteps(input, restore);
  if (!done || done.includes("finish-restore")) return { first: [], beforeStart: [], afterStart: [] };
  const members = membersWithData(support, desired.members);
  const remaining = (wanted: RestoreStep["stage"]) =>
    support
      .restoreSteps(desired.members)
      .flatMap(({ stage, ...step }) => (stage === wanted && !done.includes(step.do) ? [step] : []));
  const find = { do: "find-backup" as const, on: members.slice(0, 1), ...(restore.note && { note: restore.note }) };
  return {
    first: done.length === 0 ? [find] : [],
    beforeStart: remaining("before start"),
    afterStart: [...remaining("after start"), { do: "finish-restore", on: members }],
  };
}

/**
 * Returns the steps of the desired restore that have finished, or undefined if there is nothing to restore. Refuses if
 * the restore would overwrite data, or if a half-restored cluster would be put into service.
 */
function finishedRestoreSteps(
  { observed, holdsData }: BackupPlanInput,
  { request }: NonNullable<DesiredBackups["restore"]>,
): string[] | undefined {
  const statuses: Statuses<Status> = Object.entries(observed);
  const progress = statuses.flatMap(([, status]) => status.restore ?? []);
  const done = [...new Set(progress.flatMap((each) => each.done))];
  const withData = memberNamesWhere(statuses, holdsData);
  if (done.includes("finish-restore")) return done;
  if (progress.length === 0) {
    if (request !== undefined && withData.length > 0) throw existingDataRefusal(withData);
    return request === undefined ? undefined : [];
  }
  if (progress.every((each) => each.request === request)) return done;
  const isOnlyInScratch = progress.every(({ begun }) => begun.every((action) => scratchActions.includes(action)));
  if (request !== undefined && isOnlyInScratch && withData.length === 0) return [];
  throw new Refused(
    "cannot change or remove `restoreFrom`, or change the members, while a restore is unfinished",
    `the members have a part of the ${progress[0]!.summary}`,
    "revert the change and run `pulumi up` to finish the restore. To restore something else, destroy this cluster first",
  );
}

const existingDataRefusal = (members: string[]): Refused =>
  new Refused(
    "cannot restore into a cluster that may already have data",
    `${members.join(", ")} may have data that no restore put there`,
    "remove `restoreFrom` from this cluster, and add a new cluster with it",
  );
