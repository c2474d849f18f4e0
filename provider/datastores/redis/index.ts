import type { Datastore } from "../datastore";
import { dataPath } from "./settings/configuration";
import { actionApprovalRules } from "./approval";
import { accountSupport } from "./addOns/accounts";
import { metricsSupport } from "./addOns/metrics";
import { backupSupport } from "./backup/support";
import { checkDataFitsInMemory } from "./capacity";
import { statusWithPendingChange } from "./change";
import { tuningProfile } from "./settings/tuning";
import { runCliCommand } from "./cluster/client";
import { findUnknownSettings } from "./settings/unknownSettings";
import { hostRequirements } from "./requirements";
import { memberStatusModel } from "./model";
import { observeMemberStatus } from "./observe";
import { optionsSchema, type Options } from "./options";
import { maxUnavailableMembers, planClusterChanges, type Action } from "./plan";
import { reportMemberStatus } from "./report";
import { checkServersCanBeReplaced } from "./rules";
import type { Status } from "./status";
import { handlersByAction } from "./actions/handlers";

export const redis: Datastore<Options, Status, Action> = {
  options: {
    schema: optionsSchema,
    passwordArgument: "password",
    immutable: ["vendor", "persistence"],
    unknownSettings: findUnknownSettings,
    withPendingChange: statusWithPendingChange,
  },
  requirements: hostRequirements,
  tuning: { profile: tuningProfile, checkCapacity: checkDataFitsInMemory },
  observe: observeMemberStatus,
  model: memberStatusModel,
  plan: planClusterChanges,
  disruption: { maxUnavailable: maxUnavailableMembers, checkReplaceable: checkServersCanBeReplaced },
  actions: { handlers: handlersByAction, approval: actionApprovalRules },
  backup: backupSupport,
  addOns: { accounts: accountSupport, metrics: metricsSupport },
  cli: { dataDirectory: dataPath, report: reportMemberStatus, command: runCliCommand },
};
