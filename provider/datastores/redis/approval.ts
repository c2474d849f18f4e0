import { commonApprovalRules, approvalNeverRequired, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** For each Redis action, whether `pulumi up` may perform it without the preview having listed it. */
export const actionApprovalRules: ApprovalRules<Action> = {
  ...commonApprovalRules,
  // A member starts on its own data, as it does at a boot.
  start: approvalNeverRequired,
  // Both actions keep every key available. They act on the current primaries, which any failover changes.
  move: approvalNeverRequired,
  promote: approvalNeverRequired,
};
