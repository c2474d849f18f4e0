import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { unknownSettings } from "./settings/unknownSettings";
import { observe } from "./observe";
import { options, type Options } from "./options";
import type { GaleraContext } from "./actions/gates";
import { checkConfigurationChange } from "./settings/initialization";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { pauseRecovery } from "./recovery/pause";
import { disruptionLimit, plan, type Action } from "./plan";
import type { ActionHandler } from "./actions/prepare";
import { report } from "./report/report";
import type { Status } from "./status";
import { runCliStatement, loadDumpCommand } from "./sql";
import { handlers } from "./actions/handlers";
import { withVendor } from "./vendors/vendor";

/** Returns a run context whose guests are tagged with the cluster's database vendor. */
const withVendorGuests = (cluster: GaleraContext): GaleraContext => ({
  ...cluster,
  guest: async (name) => withVendor(await cluster.guest(name), cluster.spec.options.vendor),
});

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
  observe: (cluster, member) => observe(withVendorGuests(cluster), member),
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit },
  actions: {
    handlers: Object.fromEntries(
      Object.entries(handlers).map(([action, handler]): [string, ActionHandler] => [
        action,
        (cluster, ...rest) => handler(withVendorGuests(cluster), ...rest),
      ]),
    ) as typeof handlers,
    approval,
    pauseRecovery,
  },
  cli: {
    report: (cluster, member) => report(withVendorGuests(cluster), member),
    command: (cluster, guest, statementWords) =>
      runCliStatement(cluster, withVendor(guest, cluster.spec.options.vendor), statementWords),
    stdinCommand: (cluster, guest) => loadDumpCommand(cluster, withVendor(guest, cluster.spec.options.vendor)),
  },
};
