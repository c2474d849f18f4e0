import { datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { needs, newcomers } from "./machine";
import { bereft, blank, kept, recall, stopped, underNew } from "./memory";
import { observe } from "./observe";
import { options, type Options } from "./options";
import { mayBeAway, plan, type Do } from "./plan";
import { command, report } from "./report";
import type { Sight } from "./sight";
import { steps } from "./steps";

export const mongodb = datastore<Options, Sight, Do>({
  options,
  // The step `configure` has the server itself read the names of settings.
  doubts: () => [],
  password: "password",
  observe,
  report,
  command,
  blank,
  recall,
  stopped,
  kept,
  underNew,
  bereft,
  frozen: ["vendor"],
  outdated,
  mayBeAway,
  newcomers,
  needs,
  plan,
  approval,
  steps,
});
