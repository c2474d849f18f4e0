import {
  commonApprovalRules,
  disruptive,
  irreversible,
  unrestricted,
  type ApprovalRules,
} from "../../planning/approval";
import type { Action } from "./plan";

/** The approval rule for each Vertica action. It says whether the action must appear in the preview before it runs. */
export const approval: ApprovalRules<Action> = {
  ...commonApprovalRules,
  wait: unrestricted,
  fetch: unrestricted,
  enrol: unrestricted,
  // Nodes start on their own data, so no commit is lost.
  start: unrestricted,
  tune: unrestricted,
  rebalance: unrestricted,
  // K-safety depends only on the arguments.
  protect: unrestricted,
  drain: { ...disruptive, coveredBy: ["leave"] },
  // Starting from the last good epoch discards all later commits.
  recover: irreversible,
};
