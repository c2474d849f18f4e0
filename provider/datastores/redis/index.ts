import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { command } from "./cluster/client";
import { unknownSettings } from "./settings/unknownSettings";
import { needs } from "./requirements";
import { model } from "./model";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { disruptionLimit, plan, type Action } from "./plan";
import { report } from "./report";
import { stillNeeded } from "./rules";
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
  requirements: needs,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit, checkReplaceable: stillNeeded },
  actions: { handlers, approval },
  cli: { report, command },
};
