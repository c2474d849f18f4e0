import type { dynamic } from "@pulumi/pulumi";
import type { ClusterPlanningInputs } from "./document/changes";
import type { Outputs } from "./document/inputs";
import { journalIdOf } from "./document/journal";
import type { MemberGuardArgs } from "./index";
import { memberNamesOf } from "./planning/spec";
import { throwWithoutStackTrace } from "./preview/diff";

/**
 * What the current run knows about which members of a cluster may be deleted:
 * - `pending`: none, because the run has not yet found out which members the cluster needs.
 * - `settled`: those that are not in `needed`.
 * - `deleted`: all, because the cluster is being deleted.
 *
 * Each member has a `MemberGuard` resource, which Pulumi must delete before the member's server and volume. Deleting
 * the guard fails unless this value allows it. So a run that skips the cluster, or fails to update it, deletes no
 * member. The value can be kept in memory, because one process serves all dynamic resources of a run.
 */
type Evidence = { is: "pending" } | { is: "deleted" } | { is: "settled"; needed: string[] };

const evidence = new Map<string, Evidence>();

type Identity = Pick<ClusterPlanningInputs, "datastore" | "owner">;

/** Blocks the deletion of all members of a cluster, until the run knows which members the cluster still needs. */
export const blockMemberDeletion = (cluster: Identity): void =>
  void evidence.set(journalIdOf(cluster), { is: "pending" });

/**
 * Allows Pulumi to delete the members that the cluster's state no longer lists. Allows nothing in two cases:
 * - The state is from a failed run.
 * - The run has not called `check` on the cluster, as in a refresh, so it cannot know about interrupted runs.
 */
export function allowDeletingRemovedMembers(state: Outputs): void {
  if (state.status === "failed" || !evidence.has(journalIdOf(state))) return;
  evidence.set(journalIdOf(state), { is: "settled", needed: memberNamesOf({ members: state.known }) });
}

/** Allows Pulumi to delete all members, because the whole cluster is being deleted. */
export const allowDeletingAllMembers = (cluster: Identity): void =>
  void evidence.set(journalIdOf(cluster), { is: "deleted" });

/**
 * Handles the deletion of a `Journal` resource. If this run has not seen the cluster, allows Pulumi to delete all of
 * the cluster's members.
 *
 * This is needed after a killed creation or destroy, which leaves no `Cluster` resource to allow the deletion. Pulumi
 * deletes the journal after the cluster and before the `MemberGuard` resources.
 */
export async function removeJournal(_id: string, { cluster }: { cluster: string }): Promise<void> {
  if (!evidence.has(cluster)) evidence.set(cluster, { is: "deleted" });
}

export const createGuard = async (guard: MemberGuardArgs): Promise<dynamic.CreateResult> => ({
  id: guard.member,
  outs: guard,
});

export const updateGuard = async (
  _id: string,
  _olds: unknown,
  guard: MemberGuardArgs,
): Promise<dynamic.UpdateResult> => ({
  outs: guard,
});

export async function removeGuard(_id: string, { cluster, member }: MemberGuardArgs): Promise<void> {
  const known = evidence.get(cluster);
  if (known?.is === "deleted" || (known?.is === "settled" && !known.needed.includes(member))) return;
  throwWithoutStackTrace(
    `cannot delete the server and volume of ${member}, because the cluster may still need its data. ` +
      "To remove the member safely, turn `maintenance` off and run `pulumi up` without --target or --exclude. " +
      "If the cluster is already gone and you do not need the data, remove this MemberGuard with " +
      "`pulumi state delete`",
  );
}
