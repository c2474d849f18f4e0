import type { dynamic } from "@pulumi/pulumi";
import type { ClusterDocument } from "./document/changes";
import type { Outputs } from "./document/inputs";
import { journalIdOf } from "./document/journal";
import type { MemberGuardArgs } from "./index";
import { memberNamesOf } from "./planning/spec";
import { throwRefusal } from "./preview/diff";

/**
 * Every member has a guard resource that depends on its server and volume, so Pulumi must delete the guard first. The
 * guard allows that only if this process, which serves all dynamic resources of a run, has evidence that the cluster no
 * longer needs the member. A run that skips the cluster or fails to update it has no such evidence.
 */
type Evidence = { is: "pending" } | { is: "deleted" } | { is: "settled"; needed: string[] };

const evidence = new Map<string, Evidence>();

type Identity = Pick<ClusterDocument, "datastore" | "owner">;

/** Notes that the cluster stays in the stack and has not yet shown which members it needs. */
export const keepAllMembers = (cluster: Identity): void => void evidence.set(journalIdOf(cluster), { is: "pending" });

/**
 * Releases the members that a cluster's state does not list. The state of a failed run releases none. Neither does a
 * refresh, which never checks the cluster and so does not know of interrupted runs.
 */
export function releaseOtherMembers(state: Outputs): void {
  if (state.status === "failed" || !evidence.has(journalIdOf(state))) return;
  evidence.set(journalIdOf(state), { is: "settled", needed: memberNamesOf({ members: state.known }) });
}

/** Releases all members, because the whole cluster is being deleted. */
export const releaseAllMembers = (cluster: Identity): void =>
  void evidence.set(journalIdOf(cluster), { is: "deleted" });

/**
 * Deleting the journal releases all members too, because a killed creation or destroy leaves no cluster resource to do
 * that. Pulumi deletes the journal after the cluster and before the guards.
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
  throwRefusal(
    `cannot delete the server and volume of ${member}, because its cluster has not shown that the member holds no ` +
      "needed data. Run `pulumi up` without --target and --exclude, and with `maintenance` off: it takes the member " +
      "out of the cluster first. If the stack no longer has the cluster and the data may be deleted, remove this " +
      "MemberGuard with `pulumi state delete`",
  );
}
