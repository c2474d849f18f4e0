import { commonRules, disruptive, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** Says for each step whether a run may perform it only if its preview listed it. */
export const approval: ApprovalRules<Action> = {
  ...commonRules,
  recover: disruptive,
  // Only members outside the primary component are stopped, and those serve no client.
  stop: unrestricted,
  upgrade: unrestricted,
};
