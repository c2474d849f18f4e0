import { commonApprovalRules, approvalNeverRequired, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** Says which Redis actions `pulumi up` may perform even if the preview did not list them. */
export const actionApprovalRules: ApprovalRules<Action> = {
  ...commonApprovalRules,
  // A member starts on its own data, as it does at a boot.
  start: approvalNeverRequired,
  // Both actions keep every key available. They act on the current primaries, which any failover changes.
  move: approvalNeverRequired,
  promote: approvalNeverRequired,
};
