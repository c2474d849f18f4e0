import type { Datastore } from "../datastore";
import { dataPath } from "./settings/configuration";
import { actionApprovalRules } from "./approval";
import { accountSupport } from "./addOns/accounts";
import { endpointAddOn } from "./addOns/endpoint";
import { metricsSupport } from "./addOns/metrics";
import { backupSupport } from "./backup/support";
import { checkRoomForLogs } from "./capacity";
import { statusWithPendingChange } from "./change";
import { tuningProfile } from "./settings/tuning";
import { findUnrecognizedSettings } from "./settings/unknownSettings";
import { observeMemberStatus } from "./observe";
import { optionsSchema, type Options } from "./options";
import { checkImmutableSettingsUnchanged } from "./settings/initialization";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { moveIn } from "./moveIn/moveIn";
import { pauseAutomaticRecovery } from "./recovery/pause";
import { maxUnavailableMembers, plan, type Action } from "./plan";
import { reportMemberStatus } from "./report/report";
import type { Status } from "./status";
import { runSqlFromCli, loadDumpCommand } from "./sql";
import { handlersByAction } from "./actions/handlers";
import { toGaleraGuest } from "./guest";
import { vendors } from "./vendors/vendor";

export const galera: Datastore<Options, Status, Action> = {
  options: {
    schema: optionsSchema,
    passwordArgument: "rootPassword",
    immutable: ["vendor"],
    checkChange: checkImmutableSettingsUnchanged,
    unknownSettings: findUnrecognizedSettings,
    withPendingChange: statusWithPendingChange,
  },
  requirements: hostRequirements,
  tuning: { profile: tuningProfile, checkCapacity: checkRoomForLogs },
  observe: observeMemberStatus,
  model,
  plan,
  disruption: { maxUnavailable: maxUnavailableMembers },
  actions: {
    handlers: handlersByAction,
    approval: actionApprovalRules,
    pauseRecovery: pauseAutomaticRecovery,
  },
  backup: backupSupport,
  addOns: { accounts: accountSupport, metrics: metricsSupport, endpoint: endpointAddOn },
  cli: {
    dataDirectory: dataPath,
    report: reportMemberStatus,
    moveIn,
    command: (cluster, guest, statementWords) =>
      runSqlFromCli(cluster, toGaleraGuest(guest, vendors[cluster.spec.options.vendor]), statementWords),
    stdinCommand: (cluster, guest) =>
      loadDumpCommand(cluster, toGaleraGuest(guest, vendors[cluster.spec.options.vendor])),
  },
};
