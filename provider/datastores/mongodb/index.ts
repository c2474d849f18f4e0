import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { needs } from "./machine";
import { model } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { command, report } from "./report";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const mongodb: Datastore<Options, Sight, Do> = {
  // There is no `unknownSettings`, because the `configure` step has the server itself validate them.
  options: {
    schema: options,
    passwordArgument: "password",
    immutable: ["vendor"],
    withPendingChange: outdated,
  },
  requirements: needs,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: mayBeAway },
  actions: { handlers: steps, approval },
  cli: { report, command },
};
