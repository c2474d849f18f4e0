import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { runCliCommand } from "./cluster/client";
import { unknownSettings } from "./settings/unknownSettings";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { disruptionLimit, plan, type Action } from "./plan";
import { report } from "./report";
import { checkReplaceable } from "./rules";
import type { Status } from "./status";
import { handlers } from "./actions/handlers";

export const redis: Datastore<Options, Status, Action> = {
  options: {
    schema: options,
    passwordArgument: "password",
    immutable: ["vendor", "persistence"],
    unknownSettings,
    withPendingChange,
  },
  requirements: hostRequirements,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit, checkReplaceable },
  actions: { handlers, approval },
  cli: { report, command: runCliCommand },
};
