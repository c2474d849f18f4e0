import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { unknownSettings } from "./settings/unknownSettings";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { checkConfigurationChange } from "./settings/initialization";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { pauseRecovery } from "./recovery/pause";
import { disruptionLimit, plan, type Action } from "./plan";
import { report } from "./report/report";
import type { Status } from "./status";
import { runCliStatement, loadDumpCommand } from "./sql";
import { handlers } from "./actions/handlers";
import { galeraGuest } from "./guest";
import { vendors } from "./vendors/vendor";

export const galera: Datastore<Options, Status, Action> = {
  options: {
    schema: options,
    passwordArgument: "rootPassword",
    immutable: ["vendor"],
    checkChange: checkConfigurationChange,
    unknownSettings,
    withPendingChange,
  },
  requirements: hostRequirements,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit },
  actions: {
    handlers,
    approval,
    pauseRecovery,
  },
  cli: {
    report,
    command: (cluster, guest, statementWords) =>
      runCliStatement(cluster, galeraGuest(guest, vendors[cluster.spec.options.vendor]), statementWords),
    stdinCommand: (cluster, guest) =>
      loadDumpCommand(cluster, galeraGuest(guest, vendors[cluster.spec.options.vendor])),
  },
};
