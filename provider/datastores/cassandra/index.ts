import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { doubts } from "./doubts";
import { needs } from "./machine";
import { model } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { command, reads, report } from "./report";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const cassandra: Datastore<Options, Sight, Do> = {
  options: {
    schema: options,
    passwordArgument: "password",
    immutable: ["dataCenter", "racks", "numTokens"],
    unknownSettings: doubts,
    withPendingChange: outdated,
  },
  requirements: needs,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: mayBeAway },
  actions: { handlers: steps, approval },
  cli: { report, command, stdinCommand: reads },
};
