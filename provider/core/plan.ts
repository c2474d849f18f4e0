import type { Datastore } from "../datastores/datastore";
import type { MemberStatus } from "../member/status";
import {
  omitDeferredServerChanges,
  membersWaitingForCanary,
  membersWaitingForCanaryOnResume,
  hideChangesWaitingForCanary,
} from "../planning/rollout";
import type { Step } from "../planning/step";
import { noServerChanges, type DesiredClusterState } from "../planning/spec";
import { defaultCaNames, isRotatingAuthorities } from "../security/authorities";

/** The steps of one run. */
export interface Plan<Action extends string = string> {
  steps: Step<Action>[];
  /** The members that a canary rollout leaves unchanged until the next run. */
  deferred: string[];
}

/** The progress of a canary rollout. Both fields are unset when a rollout begins. */
export interface RolloutState {
  /**
   * The `deferred` list of this run's earlier plan. A run plans again after it has changed the canary member. Without
   * this list, the new plan would go on to change the other members.
   */
  deferred?: string[];
  /** Whether this run resumes an interrupted run. The canary member may then be down or already changed. */
  resuming?: boolean;
}

/**
 * Returns the steps that lead from the observed state to the desired state. Throws `Refused` if no safe plan exists.
 * Updates, previews and the `status` command all call this function, so rules for all datastores belong here.
 */
export function planCluster<Options, Status extends MemberStatus, Action extends string>(
  datastore: Pick<Datastore<Options, Status, Action>, "plan">,
  desired: DesiredClusterState<Options>,
  observed: Record<string, Status>,
  rollout: RolloutState = {},
): Plan<Action> {
  const deferred = rollout.deferred ?? deferredMembers(desired, observed, rollout);
  const pending = omitDeferredServerChanges(deferred, desired.pending ?? noServerChanges);
  return { steps: datastore.plan({ ...desired, pending }, hideChangesWaitingForCanary(deferred, observed)), deferred };
}

/**
 * Returns the members that a canary rollout leaves unchanged until the next run. A CA rotation skips no member, because
 * all members must trust the same CAs.
 */
function deferredMembers(
  { members, canary, version, authorities = defaultCaNames, pending = noServerChanges }: DesiredClusterState,
  observed: Record<string, MemberStatus>,
  { resuming }: RolloutState,
): string[] {
  if (!canary || isRotatingAuthorities(authorities, observed)) return [];
  const hasOtherVersion = (status: MemberStatus) =>
    "installed" in status && version !== undefined && (status.version ?? version) !== version;
  const statuses = Object.fromEntries(
    Object.entries(observed).map(([name, status]) => [
      name,
      hasOtherVersion(status) ? { ...status, current: false } : status,
    ]),
  );
  return (resuming ? membersWaitingForCanaryOnResume : membersWaitingForCanary)(members, statuses, pending);
}
