import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { unknownSettings } from "./unknownSettings";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { observe } from "./observe";
import { optionsSchema, type Options } from "./options";
import { disruptionLimit, plan, type Action } from "./plan";
import { runCqlCommand, cqlStdinCommand, reportMember } from "./report";
import type { Status } from "./status";
import { handlers } from "./handlers";

export const cassandra: Datastore<Options, Status, Action> = {
  options: {
    schema: optionsSchema,
    passwordArgument: "password",
    immutable: ["dataCenter", "racks", "numTokens"],
    unknownSettings,
    withPendingChange,
  },
  requirements: hostRequirements,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit },
  actions: { handlers, approval },
  cli: { report: reportMember, command: runCqlCommand, stdinCommand: cqlStdinCommand },
};
