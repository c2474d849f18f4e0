import {
  commonApprovalRules,
  disruptive,
  irreversible,
  unrestricted,
  type ApprovalRules,
} from "../../planning/approval";
import type { Action } from "./plan";

/** Defines, for each plan action, whether `pulumi up` may perform it even if the preview did not list it. */
export const approval: ApprovalRules<Action> = {
  ...commonApprovalRules,
  // The member starts with its existing data, exactly as it does after a reboot.
  start: unrestricted,
  // The planner initiates a shard only if the cluster does not have it yet.
  initiate: unrestricted,
  add: unrestricted,
  pause: unrestricted,
  resume: unrestricted,
  remove: { ...disruptive, coveredBy: ["leave"], affects: "argument" },
  drain: { ...disruptive, coveredBy: ["leave"] },
  // A forced reconfiguration discards the writes that only the lost members had.
  recover: irreversible,
  commit: irreversible,
};
