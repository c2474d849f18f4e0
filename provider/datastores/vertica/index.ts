import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { disruptionLimit, plan, type Action } from "./plan";
import { runSqlCommand, stdinCommand, report } from "./report";
import type { Status } from "./status";
import { handlers } from "./handlers";

export const vertica: Datastore<Options, Status, Action> = {
  // There is no `unknownSettings`, because the database refuses an unknown parameter when it is set.
  options: {
    schema: options,
    passwordArgument: "dbadminPassword",
    immutable: [],
    withPendingChange,
  },
  requirements: hostRequirements,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit },
  actions: { handlers, approval },
  cli: { report, command: runSqlCommand, stdinCommand },
};
