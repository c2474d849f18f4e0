import type { Step } from "./step";

/** The rule on whether an update may perform a step that its preview did not list. Every action has such a rule. */
export interface ApprovalRule<Action extends string = string> {
  /**
   * Whether a step may run only if the preview listed it:
   * - `never`: The step needs no listing. For steps that take no member out of service and discard no data.
   * - `unlessResuming`: The step must be listed, except in a run that resumes an interrupted one. A preview cannot know
   *   how far the interrupted run got.
   * - `always`: The step must be listed in every run. For steps that cannot be undone.
   */
  required: "never" | "unlessResuming" | "always";
  /** Other actions that also approve this action for the same member. For example, a listed resize allows a restart. */
  coveredBy?: readonly Action[];
  /**
   * Set if approval ignores `Step.on`:
   * - `argument`: The step acts on the member that `Step.argument` names.
   * - `object`: The step destroys what `Step.argument` names. Exactly that must be listed, even in a resumed run.
   */
  affects?: "argument" | "object";
}

export type ApprovalRules<Action extends string = string> = Record<Action, ApprovalRule<Action>>;

/** The steps that the preview listed for a run. */
export interface ApprovedPlan {
  steps: Step[];
  /** Additional steps that are approved although the preview did not list them. */
  implied?: Step[];
  /** Whether the run resumes an interrupted run, in which case `steps` is only an estimate. */
  resuming: boolean;
}

export const approvalNeverRequired = { required: "never" } as const;
export const approvalRequiredUnlessResuming = { required: "unlessResuming" } as const;
export const approvalAlwaysRequired = { required: "always" } as const;

/** The approval rules for the steps that all datastores have. */
export const commonApprovalRules = {
  install: approvalNeverRequired,
  mount: approvalNeverRequired,
  configure: approvalNeverRequired,
  secure: approvalNeverRequired,
  join: approvalNeverRequired,
  verify: approvalNeverRequired,
  bootstrap: approvalAlwaysRequired,
  clean: approvalRequiredUnlessResuming,
  leave: approvalRequiredUnlessResuming,
  hold: approvalRequiredUnlessResuming,
  restart: { ...approvalRequiredUnlessResuming, coveredBy: ["resize", "rebuild"] as const },
  resize: approvalRequiredUnlessResuming,
  rebuild: approvalRequiredUnlessResuming,
} satisfies ApprovalRules;

/**
 * Returns the steps of `plan` that the preview should have listed but did not. Each returned step names only the
 * members that were not approved. If a planned or listed step names no members, only the actions are compared.
 */
export function unapprovedSteps(plan: Step[], approved: ApprovedPlan, rules: ApprovalRules): Step[] {
  const affectedMembers = ({ do: action, on, argument }: Step): string[] =>
    rules[action]?.affects === "argument" && argument !== undefined ? [argument] : on;
  const approvedSteps = [...approved.steps, ...(approved.implied ?? [])];
  return plan.flatMap((step) => {
    const { required, coveredBy = [], affects } = rules[step.do]!;
    if (!needsListing(step, required, approved)) return [];
    if (affects === "object")
      return approvedSteps.some((each) => each.do === step.do && each.argument === step.argument) ? [] : [step];
    const listed = approvedSteps.filter((each) => each.do === step.do || coveredBy.includes(each.do));
    const isForAnyMember = approved.resuming || step.on.length === 0 || listed.some(({ on }) => on.length === 0);
    if (listed.length > 0 && isForAnyMember) return [];
    const missing = affectedMembers(step).filter((name) => !listed.flatMap(affectedMembers).includes(name));
    return listed.length === 0 || missing.length > 0 ? [{ do: step.do, on: missing }] : [];
  });
}

/** An idle server's database is already down, so resizing or rebuilding it disrupts nothing. */
const needsListing = ({ argument }: Step, required: ApprovalRule["required"], { resuming }: ApprovedPlan): boolean =>
  required !== "never" && argument !== "idle" && !(required === "unlessResuming" && resuming);
