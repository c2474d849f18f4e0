import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { withPendingChange } from "./change";
import { hostRequirements } from "./requirements";
import { model } from "./model";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { disruptionLimit, plan, type Action } from "./plan";
import { runClientCommand, reportMemberStatus } from "./report";
import type { Status } from "./status";
import { handlers } from "./handlers";

export const mongodb: Datastore<Options, Status, Action> = {
  // There is no `unknownSettings`, because the `configure` step has the server itself validate them.
  options: {
    schema: options,
    passwordArgument: "password",
    immutable: ["vendor"],
    withPendingChange,
  },
  requirements: hostRequirements,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: disruptionLimit },
  actions: { handlers, approval },
  cli: { report: reportMemberStatus, command: runClientCommand },
};
