import type { Datastore } from "../datastore";
import { dataDirectoryPath } from "./configuration";
import { actionApprovalRules } from "./approval";
import { accountSupport } from "./addOns/accounts";
import { metricsSupport } from "./addOns/metrics";
import { backupSupport } from "./backup/support";
import { replicaStatusWithPendingChange, statusWithPendingChange } from "./change";
import { hostRequirements } from "./requirements";
import { memberStatusModel } from "./model";
import { observeMemberStatus } from "./observe";
import { optionsSchema, replicaSetOptionsSchema, type Options } from "./options";
import { maxUnavailableMembers, planClusterChanges, type Action } from "./plan";
import { evalInMongosh, reportMemberStatus } from "./report";
import type { Status } from "./status";
import { handlersByAction } from "./handlers";
import { tuningProfile } from "./tuning";

export const mongodb: Datastore<Options, Status, Action> = {
  // There is no `unknownSettings`, because the `configure` step has the server itself validate them.
  options: {
    schema: optionsSchema,
    passwordArgument: "password",
    immutable: ["vendor"],
    withPendingChange: statusWithPendingChange,
  },
  requirements: hostRequirements,
  tuning: { profile: tuningProfile },
  observe: observeMemberStatus,
  model: memberStatusModel,
  plan: planClusterChanges,
  disruption: { maxUnavailable: maxUnavailableMembers },
  actions: { handlers: handlersByAction, approval: actionApprovalRules },
  backup: backupSupport,
  addOns: { accounts: accountSupport, metrics: metricsSupport },
  cli: { dataDirectory: dataDirectoryPath, report: reportMemberStatus, command: evalInMongosh },
};

/** A plain replica set. The names of its members tell the planner and the steps that it is not a shard. */
export const mongodbReplicaSet: Datastore<Options, Status, Action> = {
  ...mongodb,
  options: { ...mongodb.options, schema: replicaSetOptionsSchema, withPendingChange: replicaStatusWithPendingChange },
};
