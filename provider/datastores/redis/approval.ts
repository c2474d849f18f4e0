import { commonApprovalRules, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** The rules that decide which steps a run may perform only if its preview listed them. */
export const approval: ApprovalRules<Action> = {
  ...commonApprovalRules,
  // A member starts on its own data, as it does at a boot.
  start: unrestricted,
  // Both keep every key available. Their members depend on the current primaries, which any failover changes.
  move: unrestricted,
  promote: unrestricted,
};
