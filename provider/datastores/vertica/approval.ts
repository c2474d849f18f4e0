import {
  commonApprovalRules,
  approvalRequiredUnlessResuming,
  approvalAlwaysRequired,
  approvalNeverRequired,
  type ApprovalRules,
} from "../../planning/approval";
import type { Action } from "./plan";

/** The approval rule for each Vertica action. It says whether the action must appear in the preview before it runs. */
export const actionApprovalRules: ApprovalRules<Action> = {
  ...commonApprovalRules,
  wait: approvalNeverRequired,
  fetch: approvalNeverRequired,
  enrol: approvalNeverRequired,
  // Nodes start on their own data, so no commit is lost.
  start: approvalNeverRequired,
  tune: approvalNeverRequired,
  rebalance: approvalNeverRequired,
  // K-safety depends only on the arguments.
  protect: approvalNeverRequired,
  drain: { ...approvalRequiredUnlessResuming, coveredBy: ["leave"] },
  // Starting from the last good epoch discards all later commits.
  recover: approvalAlwaysRequired,
};
