import type { MemberStatus } from "../member/status";
import type { DesiredClusterState } from "../planning/spec";
import type { Step } from "../planning/step";
import { withAddOnWork, type AccountChanges, type AddOnStatus } from "./status";

export type AccountAction = "create-databases" | "set-users" | "drop-users" | "drop-database" | "verify-accounts";

/** The facts about a cluster that the planner of the optional features needs. */
export interface AddOnPlanInput {
  desired: DesiredClusterState;
  observed: Record<string, MemberStatus & AddOnStatus>;
  /** The members on which accounts are changed. */
  accountEditors: string[];
}

type Planner = (desired: DesiredClusterState, observed: Record<string, MemberStatus>) => Step[];

/** These steps stay last, so that a store that is down delays nothing else. */
const backupScheduleActions = ["open-store", "schedule-backups", "unschedule-backups"];

/** Adds the steps of the optional features after a datastore's own, so that they never delay its repair. */
export function planWithAddOns(input: AddOnPlanInput, planDatabase: Planner): Step[] {
  const { desired, observed } = input;
  const statuses = Object.entries(observed).map(([name, status]) => [name, withAddOnWork(status, {})]);
  const steps = planDatabase(desired, Object.fromEntries(statuses) as Record<string, MemberStatus>);
  if (desired.state === "stopped") return steps;
  const schedule = steps.filter((step) => backupScheduleActions.includes(step.do));
  const own = steps.filter((step) => !schedule.includes(step));
  const added = planAccounts(input);
  // A step without members means that the run plans again, and that the cluster is not ready until then.
  const isComplete = own.every(({ on }) => on.length > 0);
  return [...own, ...added.map((step) => (isComplete ? step : { ...step, on: [] })), ...schedule];
}

/** The prefix keeps a database's name from being mistaken for an argument that all steps know, such as `idle`. */
export const databaseArgumentOf = (name: string): string => `database ${name}`;

function planAccounts({ desired, observed, accountEditors }: AddOnPlanInput): Step<AccountAction>[] {
  const changesOf = (member: string) => observed[member]?.addOns?.accounts;
  const outdated = desired.members.filter(changesOf);
  if (outdated.length === 0) return [];
  const namesOf = (kind: keyof AccountChanges) => [
    ...new Set(outdated.flatMap((member) => changesOf(member)![kind] ?? [])),
  ];
  const on = accountEditors.length === 1 ? accountEditors : accountEditors.filter(changesOf);
  const stepFor = (action: AccountAction, kind: keyof AccountChanges) =>
    namesOf(kind).length === 0 ? [] : [{ do: action, on, note: namesOf(kind).join(", ") }];
  const kept = namesOf("keepDatabases").join(", ");
  return [
    ...stepFor("create-databases", "createDatabases"),
    ...stepFor("set-users", "setUsers"),
    ...stepFor("drop-users", "dropUsers"),
    ...namesOf("dropDatabases").map((name) => ({
      do: "drop-database" as const,
      on,
      argument: databaseArgumentOf(name),
      note: `deletes all data in ${name}`,
    })),
    { do: "verify-accounts", on, ...(kept && { note: `warning: no longer declared, but not dropped: ${kept}` }) },
  ];
}
