import { commonApprovalRules, disruptive, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** For each action, whether a run may perform it only if the preview listed it. */
export const approval: ApprovalRules<Action> = {
  ...commonApprovalRules,
  // A member starts on its own data, as it does at a boot.
  start: unrestricted,
  repair: unrestricted,
  // `nodetool cleanup` drops only the rows of ranges that the member no longer owns.
  tidy: unrestricted,
  upgrade: unrestricted,
  remove: { ...disruptive, coveredBy: ["leave"], affects: "argument" },
};
