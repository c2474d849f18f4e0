import type { MemberStatus } from "../member/status";
import { takesMemberOutOfService } from "../planning/rollout";
import type { DesiredClusterState } from "../planning/spec";
import { parallelSteps, sequentialSteps, type Step } from "../planning/step";
import { memberAddOnNames, withAddOnWork, type AccountChanges, type AddOnStatus, type MemberAddOnName } from "./status";
import { planWithSystemUpgrade } from "./systemPlan";

export type AccountAction = "create-databases" | "set-users" | "drop-users" | "drop-database" | "verify-accounts";

/** The steps that install and that remove each feature. */
export const memberAddOnActions = {
  regions: { apply: "configure-fence", remove: "remove-fence" },
  modules: { apply: "apply-modules", remove: "remove-modules" },
  endpoint: { apply: "configure-endpoint", remove: "remove-endpoint" },
  repairs: { apply: "schedule-repairs", remove: "unschedule-repairs" },
  metrics: { apply: "configure-metrics", remove: "remove-metrics" },
} satisfies Record<MemberAddOnName, object>;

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
  const statuses = Object.fromEntries(
    Object.entries(observed).map(([name, status]) => [name, withAddOnWork(status, {})]),
  );
  if (desired.state === "stopped") return planDatabase(desired, statuses);
  const steps = planWithSystemUpgrade(desired, observed, (wanted) => planDatabase(wanted, statuses));
  const schedule = steps.filter((step) => backupScheduleActions.includes(step.do));
  const { own, equipped, bare } = equipNewMembersEarly(
    desired,
    steps.filter((step) => !schedule.includes(step)),
  );
  const needs = (work: string) => (name: MemberAddOnName) =>
    desired.members.filter((member) => observed[member]?.addOns?.[name] === work && !equipped.includes(member));
  const isOutdated = (name: MemberAddOnName) => [...bare, ...needs("outdated")(name)];
  const added = [
    ...memberAddOnNames.flatMap((name) => stepsFor(name, "remove", needs("unwanted")(name))),
    ...planAccounts(input),
    ...applySteps(desired, isOutdated),
  ];
  // A step without members means that the run plans again, and that the cluster is not ready until then.
  const isComplete = own.every(({ on }) => on.length > 0);
  const placeholders = added
    .filter((step, index) => step.note ?? step.do !== added[index - 1]?.do)
    .map((step) => ({ ...step, on: [] }));
  const last = isComplete ? added : placeholders;
  return [...own, ...last, ...schedule];
}

/** A module's script may disturb its member, so modules change on one member at a time. */
const stepsFor = (name: MemberAddOnName, verb: "apply" | "remove", on: string[]): Step[] =>
  (name === "modules" ? sequentialSteps : parallelSteps)(memberAddOnActions[name][verb], on);

/** The endpoint is verified last, so that the other features are installed while the members elect its holder. */
function applySteps({ addOns }: DesiredClusterState, membersFor: (name: MemberAddOnName) => string[]): Step[] {
  const on = (name: MemberAddOnName) => addOns?.[name].filter((member) => membersFor(name).includes(member)) ?? [];
  return [
    ...memberAddOnNames.flatMap((name) => stepsFor(name, "apply", on(name))),
    ...parallelSteps("verify-endpoint", on("endpoint")),
  ];
}

/** The steps after which a member's database has not started yet. */
export const setupActions = ["wait", "fetch", "upgrade-system", "install", "mount", "configure", "clean"];

/**
 * Gives the features to a new or rebuilt member before the next member goes down. Otherwise a rolling rebuild would end
 * with no member that has the endpoint. `bare` lists the members that still lack them after the last step.
 */
function equipNewMembersEarly(desired: DesiredClusterState, steps: Step[]) {
  const [own, equipped]: [Step[], string[]] = [[], []];
  const [bare, started] = [new Set<string>(), new Set<string>()];
  for (const step of steps) {
    const ready = [...bare].filter((name) => started.has(name) && !step.on.includes(name));
    if (takesMemberOutOfService(step) || step.do === "leave") {
      own.push(...applySteps(desired, () => ready));
      equipped.push(...ready);
      for (const name of ready) bare.delete(name);
    }
    own.push(step);
    for (const name of step.on) {
      if (step.do === "install") bare.add(name);
      if (setupActions.includes(step.do)) started.delete(name);
      else started.add(name);
    }
  }
  return { own, equipped, bare };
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
