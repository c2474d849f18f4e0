import { cloudWhenAsked } from "../cloud/access";
import { byName } from "../datastores";
import type { Raw } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { plain } from "../document/unknowns";
import { unseen } from "../member/model";
import { leavers } from "../planning/spec";
import { remembering } from "./outputs";
import { loginSeconds, reach } from "./reach";
import { observe } from "./reconcile";
import { warningsOf } from "./warnings";

/** Observes a cluster for `pulumi refresh`, and returns its new outputs. `props` are the stored outputs, unparsed. */
export async function look(olds: Outputs, props: Outputs): Promise<Raw> {
  const datastore = byName(olds.datastore);
  const { guests, cluster } = reach(olds, {
    leaving: leavers(olds, olds.known),
    pins: olds.pins,
    former: olds.formerKeys,
    seconds: loginSeconds,
    log: console.log,
  });
  try {
    const now = await observe(datastore, { ...cluster, passive: olds.maintenance });
    const { seen: observed, unreached } = remembering(datastore, olds.seen, now);
    for (const name of unreached)
      console.log(
        `[${olds.owner.cluster}] cannot observe ${name} (${unseen(now[name]!)}); keeping its last known status`,
      );
    return plain({
      ...props,
      seen: observed,
      unreached,
      warnings: await warningsOf(olds, cloudWhenAsked(olds), olds.warnings),
      pins: await guests.shown(olds.known),
    });
  } finally {
    await guests.close();
  }
}
