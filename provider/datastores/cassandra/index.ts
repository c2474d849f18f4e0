import type { Datastore } from "../datastore";
import { dataPath } from "./configuration";
import { actionApprovalRules } from "./approval";
import { accountSupport } from "./addOns/accounts";
import { repairsAddOn } from "./addOns/repairs";
import { metricsSupport } from "./addOns/metrics";
import { backupSupport } from "./backup/support";
import { statusWithPendingChange } from "./change";
import { findUnknownSettings } from "./unknownSettings";
import { hostRequirements } from "./requirements";
import { memberStatusModel } from "./model";
import { observeMemberStatus } from "./observe";
import { optionsSchema, type Options } from "./options";
import { maxUnavailableMembers, planClusterChanges, type Action } from "./plan";
import { runCqlCommand, cqlStdinCommand, reportMemberStatus } from "./report";
import type { Status } from "./status";
import { handlersByAction } from "./handlers";
import { tuningProfile } from "./tuning";

export const cassandra: Datastore<Options, Status, Action> = {
  options: {
    schema: optionsSchema,
    passwordArgument: "password",
    immutable: ["dataCenter", "racks", "numTokens"],
    unknownSettings: findUnknownSettings,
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
  addOns: { accounts: accountSupport, metrics: metricsSupport, repairs: repairsAddOn },
  cli: { dataDirectory: dataPath, report: reportMemberStatus, command: runCqlCommand, stdinCommand: cqlStdinCommand },
};
