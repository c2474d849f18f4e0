import { memberNamesOf, type ClusterSpec, type Desired } from "../planning/spec";
import { softwareOf } from "../planning/versions";

/** The arguments of a cluster that planners depend on. In a preview, `options` may still be unknown. */
type Arguments<Options> = Omit<ClusterSpec<Options | undefined>, "owner" | "volumeSizes">;

/** Builds a planner's desired state from a cluster's arguments and the pending changes of its servers. */
export function desiredState<Options>(
  { members, options, forget, authorities, recovery, rollout, state }: Arguments<Options>,
  servers: Pick<Desired, "pending" | "replace"> = {},
): Desired<Options> {
  return {
    members: memberNamesOf({ members }),
    options,
    ...softwareOf(options),
    forget,
    authorities,
    recovery,
    state,
    maxUnavailable: rollout?.maxUnavailable,
    canary: rollout?.canary,
    ...servers,
  };
}
