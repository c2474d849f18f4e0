import { commonRules, disruptive, irreversible, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** Says for each step whether a run may perform it only if its preview listed it. */
export const approval: ApprovalRules<Action> = {
  ...commonRules,
  wait: unrestricted,
  fetch: unrestricted,
  enrol: unrestricted,
  // Nodes start on their own data and give up no commit.
  start: unrestricted,
  tune: unrestricted,
  rebalance: unrestricted,
  // The K-safety follows from the arguments alone.
  protect: unrestricted,
  drain: { ...disruptive, coveredBy: ["leave"] },
  // Starting from the last good epoch gives up the commits after it.
  recover: irreversible,
};
