import { commonApprovalRules, disruptive, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** The approval rule of each step: whether a run may perform the step only if the preview listed it. */
export const approval: ApprovalRules<Action> = {
  ...commonApprovalRules,
  recover: disruptive,
  // Only members outside the primary component are stopped, and those serve no client.
  stop: unrestricted,
  upgrade: unrestricted,
};
