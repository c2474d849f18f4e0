import { commonApprovalRules, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** For each Redis action, whether `pulumi up` may perform it without the preview having listed it. */
export const approval: ApprovalRules<Action> = {
  ...commonApprovalRules,
  // A member starts on its own data, as it does at a boot.
  start: unrestricted,
  // Both actions keep every key available. They act on the current primaries, which any failover changes.
  move: unrestricted,
  promote: unrestricted,
};
