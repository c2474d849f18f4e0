import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { unknownSettings } from "./unknownSettings";
import { needs } from "./requirements";
import { model } from "./model";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { disruptionLimit, plan, type Action } from "./plan";
import { command, reads, report } from "./report";
import type { Status } from "./status";
import { handlers } from "./handlers";

export const cassandra: Datastore<Options, Status, Action> = {
  options: {
    schema: options,
    passwordArgument: "password",
    immutable: ["dataCenter", "racks", "numTokens"],
    unknownSettings,
    withPendingChange,
  },
  requirements: needs,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit },
  actions: { handlers, approval },
  cli: { report, command, stdinCommand: reads },
};
