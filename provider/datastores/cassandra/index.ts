import { datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { doubts } from "./doubts";
import { needs, newcomers } from "./machine";
import { bereft, blank, kept, recall, stopped, underNew } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { command, reads, report } from "./report";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const cassandra = datastore<Options, Sight, Do>({
  options,
  doubts,
  password: "password",
  observe,
  report,
  command,
  reads,
  blank,
  recall,
  stopped,
  kept,
  underNew,
  bereft,
  frozen: ["dataCenter", "racks", "numTokens"],
  outdated,
  mayBeAway,
  newcomers,
  needs,
  plan,
  approval,
  steps,
});
