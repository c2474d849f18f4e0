import { commonRules, disruptive, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Do } from "./plan";

/** Which steps a run may perform only if its preview listed them. */
export const approval: ApprovalRules<Do> = {
  ...commonRules,
  recover: disruptive,
  // Only members outside the primary component are stopped, and those serve no client.
  stop: unrestricted,
  upgrade: unrestricted,
};
