import {
  commonApprovalRules,
  approvalRequiredUnlessResuming,
  approvalNeverRequired,
  type ApprovalRules,
} from "../../planning/approval";
import type { Action } from "./plan";

/**
 * The approval rule for each Cassandra action. It says whether the action must appear in the preview before it runs.
 */
export const actionApprovalRules: ApprovalRules<Action> = {
  ...commonApprovalRules,
  shutdown: approvalRequiredUnlessResuming,
  // A member starts on its own data, as it does at a boot.
  start: approvalNeverRequired,
  repair: approvalNeverRequired,
  // `nodetool cleanup` drops only the rows of ranges that the member no longer owns.
  tidy: approvalNeverRequired,
  upgrade: approvalNeverRequired,
  remove: { ...approvalRequiredUnlessResuming, coveredBy: ["leave"], affects: "argument" },
};
