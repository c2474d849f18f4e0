import {
  commonApprovalRules,
  approvalRequiredUnlessResuming,
  approvalAlwaysRequired,
  approvalNeverRequired,
  type ApprovalRules,
} from "../../planning/approval";
import type { Action } from "./plan";

/** Defines, for each plan action, whether `pulumi up` may perform it even if the preview did not list it. */
export const actionApprovalRules: ApprovalRules<Action> = {
  ...commonApprovalRules,
  shutdown: approvalRequiredUnlessResuming,
  // The member starts with its existing data, exactly as it does after a reboot.
  start: approvalNeverRequired,
  // The planner initiates a shard only if the cluster does not have it yet.
  initiate: approvalNeverRequired,
  add: approvalNeverRequired,
  // The member already serves no client, and its data are kept.
  reset: approvalNeverRequired,
  pause: approvalNeverRequired,
  resume: approvalNeverRequired,
  remove: { ...approvalRequiredUnlessResuming, coveredBy: ["leave"], affects: "argument" },
  drain: { ...approvalRequiredUnlessResuming, coveredBy: ["leave"] },
  // A forced reconfiguration discards the writes that only the lost members had.
  recover: approvalAlwaysRequired,
  commit: approvalAlwaysRequired,
};
