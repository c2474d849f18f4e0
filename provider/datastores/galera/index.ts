import type { Datastore } from "../datastore";
import { approval } from "./approval";
import { outdated } from "./change";
import { doubts } from "./doubts";
import { observe } from "./observe";
import { options, type Options } from "./options";
import type { Galera } from "./gates";
import { lasting } from "./lasting";
import { needs } from "./machine";
import { model } from "./memory";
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

export const galera: Datastore<Options, Sight, Do> = {
  options: {
    schema: options,
    passwordArgument: "rootPassword",
    immutable: ["vendor"],
    checkChange: lasting,
    unknownSettings: doubts,
    withPendingChange: outdated,
  },
  requirements: needs,
  observe: (cluster, member) => observe(served(cluster), member),
  model,
  plan,
  disruption: { maxUnavailable: mayBeAway },
  actions: {
    handlers: Object.fromEntries(
      Object.entries(steps).map(([act, step]): [string, Step] => [
        act,
        (cluster, ...rest) => step(served(cluster), ...rest),
      ]),
    ) as typeof steps,
    approval,
    pauseRecovery,
  },
  cli: {
    report: (cluster, member) => report(served(cluster), member),
    command: (cluster, guest, words) => command(cluster, withVendor(guest, cluster.want.options.vendor), words),
    stdinCommand: (cluster, guest) => reads(cluster, withVendor(guest, cluster.want.options.vendor)),
  },
};
