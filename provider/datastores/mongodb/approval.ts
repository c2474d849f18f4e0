import { commonRules, disruptive, irreversible, unrestricted, type ApprovalRules } from "../../planning/approval";
import type { Action } from "./plan";

/** Says for each step whether a run may perform it only if its preview listed it. */
export const approval: ApprovalRules<Action> = {
  ...commonRules,
  // A member starts on its own data, as it does at a boot.
  start: unrestricted,
  // The planner initiates only a shard that the cluster does not have.
  initiate: unrestricted,
  add: unrestricted,
  pause: unrestricted,
  resume: unrestricted,
  remove: { ...disruptive, coveredBy: ["leave"], affects: "argument" },
  drain: { ...disruptive, coveredBy: ["leave"] },
  // A forced reconfiguration gives up the writes that only the lost members had.
  recover: irreversible,
  commit: irreversible,
};
