import { memberNamesOf, type ClusterSpec, type DesiredClusterState } from "../planning/spec";
import { vendorAndVersionOf } from "../planning/versions";

/** The arguments of a cluster that planners depend on. In a preview, `options` may still be unknown. */
type Arguments<Options> = Omit<ClusterSpec<Options | undefined>, "owner" | "volumeSizes">;

/** Builds a planner's desired state from a cluster's arguments and the pending changes of its servers. */
export function buildDesiredState<Options>(
  { members, options, forget, authorities, recovery, rollout, state, backups, addOns, lost }: Arguments<Options>,
  servers: Pick<DesiredClusterState, "pending" | "replace"> = {},
): DesiredClusterState<Options> {
  return {
    members: memberNamesOf({ members }),
    options,
    ...vendorAndVersionOf(options),
    forget,
    authorities,
    recovery,
    state,
    backups,
    addOns,
    lost,
    maxUnavailable: rollout?.maxUnavailable,
    canary: rollout?.canary,
    ...servers,
  };
}
