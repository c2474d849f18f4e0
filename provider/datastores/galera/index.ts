import { datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { doubts } from "./doubts";
import { observe } from "./observe";
import { options, type Options } from "./options";
import type { Galera } from "./gates";
import { lasting } from "./lasting";
import { needs, newcomers } from "./machine";
import { blank, kept, recall, stopped, underNew } from "./memory";
import { pauseRecovery } from "./pause";
import { mayBeAway, plan, type Do } from "./plan";
import type { Step } from "./prepare";
import { report } from "./report";
import type { Sight } from "./sight";
import { command, reads } from "./sql";
import { steps } from "./steps";
import { withVendor } from "./vendor";

/** Has the guests of a cluster know whose server they have. */
const served = (cluster: Galera): Galera => ({
  ...cluster,
  guest: async (name) => withVendor(await cluster.guest(name), cluster.want.options.vendor),
});

export const galera = datastore<Options, Sight, Do>({
  options,
  doubts,
  password: "rootPassword",
  observe: (cluster, member) => observe(served(cluster), member),
  command: (cluster, guest, words) => command(cluster, withVendor(guest, cluster.want.options.vendor), words),
  reads: (cluster, guest) => reads(cluster, withVendor(guest, cluster.want.options.vendor)),
  mayBeAway,
  newcomers,
  needs,
  report: (cluster, member) => report(served(cluster), member),
  plan,
  approval,
  recall,
  stopped,
  blank,
  steps: Object.fromEntries(
    Object.entries(steps).map(([act, step]): [string, Step] => [
      act,
      (cluster, ...rest) => step(served(cluster), ...rest),
    ]),
  ) as typeof steps,
  pauseRecovery,
  underNew,
  kept,
  frozen: ["vendor"],
  lasting,
  outdated,
});
