import type { Datastore } from "../datastores/datastore";
import type { MemberStatus } from "../member/status";
import {
  pendingChangesExcept,
  deferredByCanary,
  stillDeferredByCanary,
  maskDeferredChanges,
} from "../planning/rollout";
import type { Step } from "../planning/step";
import { noServerChanges, type Desired } from "../planning/spec";
import { defaultAuthorities, isRotatingAuthorities } from "../security/authorities";

/** The steps of one run. */
export interface Plan<Action extends string = string> {
  steps: Step<Action>[];
  /** The members that a canary rollout leaves unchanged until the next run. */
  deferred: string[];
}

/** The progress of a rollout. Both fields are unset for a new one. */
export interface RolloutState {
  /** The members that an earlier plan of the same run deferred. They stay deferred after the canary has changed. */
  deferred?: string[];
  /** Whether the run resumes an interrupted one, whose canary may be down or already changed. */
  resuming?: boolean;
}

/**
 * Returns the steps from the observed state to the desired state, or throws `Refused`. Runs, previews and `status` all
 * plan through this function, so whatever applies to every datastore belongs here.
 */
export function planCluster<Options, Status extends MemberStatus, Action extends string>(
  datastore: Pick<Datastore<Options, Status, Action>, "plan">,
  desired: Desired<Options>,
  observed: Record<string, Status>,
  rollout: RolloutState = {},
): Plan<Action> {
  const deferred = rollout.deferred ?? deferredMembers(desired, observed, rollout);
  const pending = pendingChangesExcept(deferred, desired.pending ?? noServerChanges);
  return { steps: datastore.plan({ ...desired, pending }, maskDeferredChanges(deferred, observed)), deferred };
}

/**
 * Returns the members that wait for the canary. A CA rotation has no canary, because all members must trust the same
 * CAs.
 */
function deferredMembers(
  { members, canary, authorities = defaultAuthorities, pending = noServerChanges }: Desired,
  observed: Record<string, MemberStatus>,
  { resuming }: RolloutState,
): string[] {
  if (!canary || isRotatingAuthorities(authorities, observed)) return [];
  return (resuming ? stillDeferredByCanary : deferredByCanary)(members, observed, pending);
}
