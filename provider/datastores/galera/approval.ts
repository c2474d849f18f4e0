import {
  commonApprovalRules,
  approvalRequiredUnlessResuming,
  approvalNeverRequired,
  type ApprovalRules,
} from "../../planning/approval";
import type { Action } from "./plan";

/** Says, for each kind of step, whether `pulumi up` may run it even though the preview did not list it. */
export const actionApprovalRules: ApprovalRules<Action> = {
  ...commonApprovalRules,
  shutdown: approvalRequiredUnlessResuming,
  recover: approvalRequiredUnlessResuming,
  // Only members outside the primary component are stopped, and those serve no client.
  stop: approvalNeverRequired,
  upgrade: approvalNeverRequired,
};
