import type { dynamic } from "@pulumi/pulumi";
import type { InputsForPlanning } from "./document/changes";
import type { Outputs } from "./document/inputs";
import { journalIdOf } from "./document/journal";
import type { MemberGuardArgs } from "./index";
import { memberNamesOf } from "./planning/spec";
import { throwWithoutStackTrace } from "./preview/diff";

/**
 * Which members of a cluster the current run may delete:
 * - `pending`: no member, because the run has not yet found out which members the cluster needs.
 * - `settled`: the members that are not in `needed`.
 * - `deleted`: all members, because the cluster is being deleted.
 *
 * Pulumi must delete a member's `MemberGuard` resource before the member's server and volume. That deletion fails
 * unless this value allows it. So a run that skips the cluster, or fails to update it, deletes no member.
 *
 * Keeping the value in memory is enough, because one process serves all dynamic resources of a run.
 */
type Evidence = { is: "pending" } | { is: "deleted" } | { is: "settled"; needed: string[] };

const evidence = new Map<string, Evidence>();

type Identity = Pick<InputsForPlanning, "datastore" | "owner">;

/** Blocks the deletion of all members of a cluster, until the run knows which members the cluster still needs. */
export const blockMemberDeletion = (cluster: Identity): void =>
  void evidence.set(journalIdOf(cluster), { is: "pending" });

/**
 * Allows Pulumi to delete the members that the cluster's state no longer lists. Does nothing in two cases:
 * - The state is from a failed run.
 * - This run has not called `check` on the cluster, as in a refresh. Only `check` finds out about interrupted runs,
 *   which may have added members that the state does not list.
 */
export function allowDeletingRemovedMembers(state: Outputs): void {
  if (state.status === "failed" || !evidence.has(journalIdOf(state))) return;
  evidence.set(journalIdOf(state), { is: "settled", needed: memberNamesOf({ members: state.known }) });
}

/** Allows Pulumi to delete all members, because the whole cluster is being deleted. */
export const allowDeletingAllMembers = (cluster: Identity): void =>
  void evidence.set(journalIdOf(cluster), { is: "deleted" });

/**
 * Handles the deletion of a `Journal` resource. Allows Pulumi to delete all of the cluster's members, unless this run
 * has already checked or tried to delete the `Cluster` resource.
 *
 * Normally, deleting the `Cluster` resource unblocks the `MemberGuard` resources. After a killed creation or destroy,
 * the state may have no `Cluster` resource. The journal then unblocks them, because Pulumi deletes it after the cluster
 * and before the guards.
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
