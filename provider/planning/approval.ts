import type { Step } from "./step";

/** Decides whether a run may perform a step that its preview did not list. Every step of every datastore has one. */
export interface ApprovalRule<Action extends string = string> {
  /**
   * - `never`: the step takes no member out of service and discards no data.
   * - `unlessResuming`: the preview must list the step, unless the run resumes interrupted work, whose progress no
   *   preview can know.
   * - `always`: the step cannot be undone, so the preview must list it in any case.
   */
  required: "never" | "unlessResuming" | "always";
  /** Other steps that approve this one for the same member, because they do at least as much to it. */
  coveredBy?: readonly Action[];
  /** Set if the step affects the member named in its `argument`, regardless of which member runs it. */
  affects?: "argument";
}

export type ApprovalRules<Action extends string = string> = Record<Action, ApprovalRule<Action>>;

/** The steps that the preview listed for a run. */
export interface ApprovedPlan {
  steps: Step[];
  /** Further steps that count as listed. */
  implied?: Step[];
  /** The run continues work that was interrupted, so `steps` is only an estimate. */
  resuming: boolean;
}

export const unrestricted = { required: "never" } as const;
export const disruptive = { required: "unlessResuming" } as const;
export const irreversible = { required: "always" } as const;

/** The approval rules for the steps that all datastores have. */
export const commonApprovalRules = {
  install: unrestricted,
  mount: unrestricted,
  configure: unrestricted,
  secure: unrestricted,
  join: unrestricted,
  verify: unrestricted,
  bootstrap: irreversible,
  clean: disruptive,
  leave: disruptive,
  hold: disruptive,
  restart: { ...disruptive, coveredBy: ["resize", "rebuild"] as const },
  resize: disruptive,
  rebuild: disruptive,
} satisfies ApprovalRules;

/**
 * Returns the steps of `plan` that need approval and do not have it, each reduced to its unapproved members. A step
 * without members stands for the same step on any member, in the plan as well as in the preview.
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
