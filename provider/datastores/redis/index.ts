import { datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { command } from "./client";
import { doubts } from "./doubts";
import { needs, newcomers } from "./machine";
import { bereft, blank, kept, recall, stopped, underNew } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { report } from "./report";
import { stillNeeded } from "./rules";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const redis = datastore<Options, Sight, Do>({
  options,
  doubts,
  password: "password",
  observe,
  command,
  mayBeAway,
  newcomers,
  needs,
  report,
  plan,
  approval,
  recall,
  stopped,
  blank,
  steps,
  underNew,
  bereft,
  stillNeeded,
  kept,
  frozen: ["vendor", "persistence"],
  outdated,
});
