import type { Datastore } from "../datastore";
import { databasePath } from "./layout";
import { actionApprovalRules } from "./approval";
import { accountSupport } from "./addOns/accounts";
import { metricsSupport } from "./addOns/metrics";
import { backupSupport } from "./backup/support";
import { statusWithPendingChange } from "./change";
import { hostRequirements } from "./requirements";
import { memberStatusModel } from "./model";
import { observeMemberStatus } from "./observe";
import { optionsSchema, type Options } from "./options";
import { maxUnavailableMembers, planClusterChanges, type Action } from "./plan";
import { runSqlCommand, sqlStdinCommand, reportMemberStatus } from "./report";
import type { Status } from "./status";
import { handlersByAction } from "./handlers";
import { tuningProfile } from "./tuning";

export const vertica: Datastore<Options, Status, Action> = {
  // There is no `unknownSettings`, because the database refuses an unknown parameter when it is set.
  options: {
    schema: optionsSchema,
    passwordArgument: "dbadminPassword",
    immutable: [],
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
  cli: {
    dataDirectory: databasePath,
    report: reportMemberStatus,
    command: runSqlCommand,
    stdinCommand: sqlStdinCommand,
  },
};
