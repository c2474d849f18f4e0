import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { command } from "./client";
import { doubts } from "./doubts";
import { needs } from "./machine";
import { model } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { report } from "./report";
import { stillNeeded } from "./rules";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const redis: Datastore<Options, Sight, Do> = {
  options: {
    schema: options,
    passwordArgument: "password",
    immutable: ["vendor", "persistence"],
    unknownSettings: doubts,
    withPendingChange: outdated,
  },
  requirements: needs,
  observe,
  model,
  plan,
  disruption: { maxUnavailable: mayBeAway, checkReplaceable: stillNeeded },
  actions: { handlers: steps, approval },
  cli: { report, command },
};
