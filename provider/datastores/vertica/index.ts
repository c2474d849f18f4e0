import { datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { needs, newcomers } from "./machine";
import { blank, kept, recall, stopped, underNew } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { command, reads, report } from "./report";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const vertica = datastore<Options, Sight, Do>({
  options,
  // No list of Vertica's parameters is at hand: the database refuses an unknown one when it is set.
  doubts: () => [],
  password: "dbadminPassword",
  observe,
  report,
  command,
  reads,
  blank,
  recall,
  stopped,
  kept,
  underNew,
  frozen: [],
  outdated,
  mayBeAway,
  newcomers,
  needs,
  plan,
  approval,
  steps,
});
