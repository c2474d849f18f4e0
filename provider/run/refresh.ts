import { createLazyNovaClient } from "../cloud/access";
import { datastoreByName } from "../datastores";
import type { RawProperties } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { toPlainJson } from "../document/unknowns";
import { unreachableReason } from "../member/model";
import { membersBeingRemoved } from "../planning/spec";
import { mergeMemberStatuses } from "./outputs";
import { loginTimeoutSeconds, connectToCluster } from "./connect";
import { observeAllMembers } from "./reconcile";
import { placementWarnings } from "./warnings";

/** Observes a cluster for `pulumi refresh`, and returns its new outputs. `props` are the stored outputs, unparsed. */
export async function refreshOutputs(olds: Outputs, props: Outputs): Promise<RawProperties> {
  const datastore = datastoreByName(olds.datastore);
  const { guests, cluster } = connectToCluster(olds, {
    leaving: membersBeingRemoved(olds, olds.known),
    pins: olds.pins,
    former: olds.formerKeys,
    seconds: loginTimeoutSeconds,
    log: console.log,
  });
  try {
    const now = await observeAllMembers(datastore, { ...cluster, passive: olds.maintenance });
    const { seen: observed, unreached } = mergeMemberStatuses(datastore, olds.seen, now);
    for (const name of unreached)
      console.log(
        `[${olds.owner.cluster}] cannot observe ${name} (${unreachableReason(now[name]!)}); keeping its last known status`,
      );
    return toPlainJson({
      ...props,
      seen: observed,
      unreached,
      warnings: await placementWarnings(olds, createLazyNovaClient(olds), olds.warnings),
      pins: { ...(olds.regions?.lost && olds.pins), ...(await guests.pinsToStore(olds.known)) },
    });
  } finally {
    await guests.close();
  }
}
