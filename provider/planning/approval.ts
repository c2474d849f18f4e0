import type { Step } from "./step";

/** The rule on whether an update may perform a step that its preview did not list. Every action has such a rule. */
export interface ApprovalRule<Action extends string = string> {
  /**
   * When the preview must have listed the step:
   * - `never`: for steps that take no member out of service and discard no data.
   * - `unlessResuming`: except when resuming an interrupted run, because a preview cannot know how far that run got.
   * - `always`: for steps that cannot be undone.
   */
  required: "never" | "unlessResuming" | "always";
  /** Actions whose approval includes this one, for the same member. For example, a resize includes a restart. */
  coveredBy?: readonly Action[];
  /** Set if the step affects the member named in its `argument`, regardless of which member runs it. */
  affects?: "argument";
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
 * members that were not approved. A step with no members matches the same action on any member.
 */
export function unapprovedSteps(plan: Step[], approved: ApprovedPlan, rules: ApprovalRules): Step[] {
  const affectedMembers = ({ do: action, on, argument }: Step): string[] =>
    rules[action]?.affects === "argument" && argument !== undefined ? [argument] : on;
  const approvedSteps = [...approved.steps, ...(approved.implied ?? [])];
  return plan.flatMap((step) => {
    const { required, coveredBy = [] } = rules[step.do]!;
    // An idle server's database is already down, so resizing or rebuilding it disrupts nothing.
    if (required === "never" || step.argument === "idle") return [];
    if (required === "unlessResuming" && approved.resuming) return [];
    const listed = approvedSteps.filter((each) => each.do === step.do || coveredBy.includes(each.do));
    const isForAnyMember = approved.resuming || step.on.length === 0 || listed.some(({ on }) => on.length === 0);
    if (listed.length > 0 && isForAnyMember) return [];
    const missing = affectedMembers(step).filter((name) => !listed.flatMap(affectedMembers).includes(name));
    return listed.length === 0 || missing.length > 0 ? [{ do: step.do, on: missing }] : [];
  });
}
