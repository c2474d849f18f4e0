import type { Refused } from "../../../errors";
import type { RecoveryDecision } from "../../../planning/spec";
import { resolveForcedRecovery, refusalSuggestingForcedRecovery, type ForcedRecovery } from "./decision";
import { volumeMarkerFile, moveDataAsideInstructions } from "../rules";
import {
  isNonZeroUuid,
  isHostSetupComplete,
  canBootstrapFrom,
  hasRecoverableSeqno,
  type DataDirectoryState,
  type GaleraHostStatus,
  type Statuses,
} from "../status";

/**
 * Describes how a stopped cluster is started.
 *
 * - `do` is the action of the plan's step.
 * - `on` is the member to bootstrap from.
 * - `over` identifies the data that is abandoned on other members. It is set only if the operator forced the recovery.
 */
export type ClusterStartChoice = { do: "bootstrap" | "recover" } & (ForcedRecovery | { on: string; over?: undefined });

/** A stopped member that has data, with the state of that data. */
type MemberWithData = { name: string } & GaleraHostStatus & Exclude<DataDirectoryState, { is: "none" }>;

/**
 * Returns the action that starts a stopped cluster: `recover` for an existing cluster, or `bootstrap` for a new one. A
 * cluster whose creation was interrupted still counts as new.
 */
export const chooseClusterStartAction = (statuses: Statuses): "bootstrap" | "recover" =>
  statuses.some(([, status]) => "hasHadData" in status && status.hasHadData) ? "recover" : "bootstrap";

/**
 * Returns how to start the cluster from the member that the operator named in the `recovery` argument. Throws if the
 * members' data has changed since the operator made that choice.
 */
export function chooseForcedClusterStart(
  recovery: RecoveryDecision,
  statuses: Statuses,
): ClusterStartChoice | undefined {
  const choice = resolveForcedRecovery(recovery, statuses);
  return choice && { do: chooseClusterStartAction(statuses), ...choice };
}

/**
 * Chooses the member from which to bootstrap a stopped cluster: the one with the newest data, or the first member if
 * none has data. `safe_to_bootstrap` alone does not decide, because Galera also sets it when there is no state UUID.
 *
 * Returns undefined if a seqno cannot be read yet, for example because a replaced server is not set up.
 *
 * Refuses in these cases, which the operator can override with the `recovery` argument:
 *
 * - The state UUIDs differ, or several members are marked safe to bootstrap.
 * - A seqno is unknown.
 * - The newest data is incomplete, or is on a member that was removed.
 */
export function chooseBootstrapMember(statuses: Statuses): ClusterStartChoice | undefined {
  const membersWithData = statuses.flatMap(([name, status]): MemberWithData[] =>
    status.is === "down" && status.data.is !== "none" ? [{ name, ...status, ...status.data }] : [],
  );
  if (membersWithData.length === 0) return { do: "bootstrap", on: statuses[0]![0] };
  const candidates = membersWithData.filter((member) => canBootstrapFrom(member) && !member.left);
  if (candidates.length === 0) throw noCompleteDataRefusal(membersWithData, statuses);

  const unpositioned = membersWithUnknownPosition(membersWithData, candidates);
  // A refresh of a cluster that was stopped on purpose skips wsrep recovery. The run that starts the cluster decides.
  if (unpositioned.some((member) => !isHostSetupComplete(member) || member.asked === false)) return undefined;
  const refusal = checkNoConflict(candidates, statuses) ?? checkPositionsKnown(unpositioned, statuses);
  if (refusal) throw refusal;

  const newest = candidates.reduce((best, member) => (isBetterCandidate(member, best) ? member : best));
  const newer = membersWithData.filter(
    (member) => member.seqno > newest.seqno && (member.is === "partial" || member.uuid === newest.uuid),
  );
  if (newer.length > 0) throw newestDataUnusableRefusal(newer, statuses);
  return { do: chooseClusterStartAction(statuses), on: newest.name };
}

function noCompleteDataRefusal(membersWithData: MemberWithData[], statuses: Statuses): Refused {
  const wayForward =
    "attach a volume with complete data to a member, such as one restored from a backup. If you copy the data there yourself, run `sudo /usr/local/lib/datastores/settle` to mark it as complete, even without a grastate.dat";
  const startEmptyAdvice = `. These members were never part of a verified cluster. To start without their data, do this on each: ${moveDataAsideInstructions}`;
  return refusalSuggestingForcedRecovery(
    "cannot start the cluster, because no remaining member has complete data",
    statuses,
    membersWithData.some(({ hasHadData }) => hasHadData) ? wayForward : wayForward + startEmptyAdvice,
  );
}

/**
 * Returns the members whose seqno is unknown, but is needed to find the newest data. Two cases need no seqno:
 *
 * - A member that never finished its setup (`hasHadData` is false), if another member did. It never served clients.
 * - The only member with data, if that data is consistent. There is nothing to compare its seqno with.
 */
function membersWithUnknownPosition(membersWithData: MemberWithData[], candidates: MemberWithData[]): MemberWithData[] {
  const needsComparison = membersWithData.length > 1 || candidates[0]!.is === "torn";
  if (!needsComparison) return [];
  const verified = candidates.filter(({ hasHadData }) => hasHadData);
  const partial = membersWithData.filter(
    (member) => member.is === "partial" && hasRecoverableSeqno(member) && member.hasHadData && !member.left,
  );
  const compared = verified.length > 0 ? verified : candidates;
  return [...compared, ...partial].filter(({ seqno }) => seqno < 0);
}

/** Refuses if the members have different state UUIDs, or if several members have `safe_to_bootstrap` set. */
function checkNoConflict(candidates: MemberWithData[], statuses: Statuses): Refused | undefined {
  if (new Set(candidates.map(({ uuid }) => uuid).filter(isNonZeroUuid)).size > 1)
    return refusalSuggestingForcedRecovery(
      "cannot start the cluster, because its members have different cluster state UUIDs",
      statuses,
      `decide which data to keep. On each member with a different UUID, ${moveDataAsideInstructions}`,
    );
  if (candidates.filter(({ safeToBootstrap }) => safeToBootstrap).length > 1)
    return refusalSuggestingForcedRecovery(
      "cannot start the cluster, because more than one member is marked safe to bootstrap",
      statuses,
      `each of these members ran alone, so decide which one's data to keep. On each of the others, ${moveDataAsideInstructions}`,
    );
  return undefined;
}

function checkPositionsKnown(unpositioned: MemberWithData[], statuses: Statuses): Refused | undefined {
  if (unpositioned.length === 0) return undefined;
  const names = unpositioned.map(({ name }) => name).join(", ");
  return refusalSuggestingForcedRecovery(
    "cannot find the newest data while a member's Galera seqno is unknown",
    statuses,
    `run \`journalctl -u datastores-position\` on ${names} to see why the database cannot recover its seqno, and fix the cause. To continue without that data, do this on ${names}: ${moveDataAsideInstructions}`,
  );
}

/**
 * Checks whether `member` is a better member to bootstrap from than `best`. The criteria, in order:
 *
 * 1. The higher seqno.
 * 2. A valid grastate.dat, because a bootstrap without one forces a full state transfer to every other member.
 * 3. `safe_to_bootstrap`.
 */
function isBetterCandidate(member: MemberWithData, best: MemberWithData): boolean {
  if (member.seqno !== best.seqno) return member.seqno > best.seqno;
  if (member.is !== best.is) return member.is === "whole";
  return member.safeToBootstrap && !best.safeToBootstrap;
}

function newestDataUnusableRefusal(newer: MemberWithData[], statuses: Statuses): Refused {
  const names = newer.map(({ name }) => name).join(", ");
  const leftMemberAdvice = newer.every(canBootstrapFrom)
    ? `To start from that data although its member was removed, set left to false in ${volumeMarkerFile} on that member. `
    : "";
  return refusalSuggestingForcedRecovery(
    "cannot start the cluster, because the newest data is incomplete or is on a member that was removed",
    statuses,
    `find out why the data on ${names} is newer. ${leftMemberAdvice}To continue without that data, do this on ${names}: ${moveDataAsideInstructions}`,
  );
}
