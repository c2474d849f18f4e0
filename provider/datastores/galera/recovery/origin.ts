import type { Refused } from "../../../errors";
import type { Recovery } from "../../../planning/spec";
import { resolveForcedRecovery, overridableRefusal, type ForcedRecovery } from "./decision";
import { volumeMarkerFile, moveDataAsideInstructions } from "../rules";
import {
  isKnownUuid,
  isPrepared,
  canBootstrapFrom,
  hasRecoverablePosition,
  type DataDirectoryState,
  type Prepared,
  type Statuses,
} from "../status";

/**
 * The action that starts a stopped cluster, and the member to start from. In a forced recovery, `over` identifies the
 * data that is abandoned on the other members.
 */
export type ClusterStart = { do: "bootstrap" | "recover" } & (ForcedRecovery | { on: string; over?: undefined });

/** A stopped member that has data, with the state of that data. */
type MemberWithData = { name: string } & Prepared & Exclude<DataDirectoryState, { is: "none" }>;

/**
 * Returns `recover` if the cluster was ever verified, or `bootstrap` to create it or resume an interrupted creation.
 */
export const chooseStartAction = (statuses: Statuses): "bootstrap" | "recover" =>
  statuses.some(([, status]) => "hasHadData" in status && status.hasHadData) ? "recover" : "bootstrap";

/** Returns the start that the operator chose in `recovery`. Throws if the evidence no longer matches. */
export function forcedClusterStart(recovery: Recovery, statuses: Statuses): ClusterStart | undefined {
  const choice = resolveForcedRecovery(recovery, statuses);
  return choice && { do: chooseStartAction(statuses), ...choice };
}

/**
 * Chooses the member from which a stopped cluster starts. If no member has data, this is the first member. Otherwise it
 * is the member with the newest data, and all evidence must agree on that. `safe_to_bootstrap` alone proves nothing,
 * because Galera also sets it when there is no state UUID.
 *
 * Returns undefined if replaced servers must be prepared first, or if positions have not been recovered yet. Refuses if
 * the state UUIDs differ, positions conflict or are unknown, or the newest data is on a member that left. The operator
 * can override these refusals, because they need knowledge of the data.
 */
export function chooseClusterStart(statuses: Statuses): ClusterStart | undefined {
  const membersWithData = statuses.flatMap(([name, status]): MemberWithData[] =>
    status.is === "down" && status.data.is !== "none" ? [{ name, ...status, ...status.data }] : [],
  );
  if (membersWithData.length === 0) return { do: "bootstrap", on: statuses[0]![0] };
  const candidates = membersWithData.filter((member) => canBootstrapFrom(member) && !member.left);
  if (candidates.length === 0) throw noCompleteDataRefusal(membersWithData, statuses);

  const unpositioned = membersWithUnknownPosition(membersWithData, candidates);
  // A refresh during maintenance does not recover positions. The run that ends the maintenance does, and decides then.
  if (unpositioned.some((member) => !isPrepared(member) || member.asked === false)) return undefined;
  const refusal = checkNoConflict(candidates, statuses) ?? checkPositionsKnown(unpositioned, statuses);
  if (refusal) throw refusal;

  const newest = candidates.reduce((best, member) => (isBetterCandidate(member, best) ? member : best));
  const newer = membersWithData.filter(
    (member) => member.seqno > newest.seqno && (member.is === "partial" || member.uuid === newest.uuid),
  );
  if (newer.length > 0) throw newestDataUnusableRefusal(newer, statuses);
  return { do: chooseStartAction(statuses), on: newest.name };
}

function noCompleteDataRefusal(membersWithData: MemberWithData[], statuses: Statuses): Refused {
  const wayForward =
    "attach a volume with complete data to a member, such as one restored from a backup. If you copy the data there yourself, run `sudo /usr/local/lib/datastores/settle` to mark it as complete, even without a grastate.dat";
  const startEmptyAdvice = `. These members were never part of a verified cluster. To start without their data, do this on each: ${moveDataAsideInstructions}`;
  return overridableRefusal(
    "cannot start the cluster, because no remaining member has complete data",
    statuses,
    membersWithData.some(({ hasHadData }) => hasHadData) ? wayForward : wayForward + startEmptyAdvice,
  );
}

/**
 * Returns the members whose position matters but is unknown. If any members were verified, only their positions matter,
 * because clients connect only to verified members. A single copy of whole data needs no position, because there is
 * nothing to compare it with.
 */
function membersWithUnknownPosition(membersWithData: MemberWithData[], candidates: MemberWithData[]): MemberWithData[] {
  const needsComparison = membersWithData.length > 1 || candidates[0]!.is === "torn";
  if (!needsComparison) return [];
  const verified = candidates.filter(({ hasHadData }) => hasHadData);
  const partial = membersWithData.filter(
    (member) => member.is === "partial" && hasRecoverablePosition(member) && member.hasHadData && !member.left,
  );
  const compared = verified.length > 0 ? verified : candidates;
  return [...compared, ...partial].filter(({ seqno }) => seqno < 0);
}

/** Refuses if the members have data from different clusters, or if several were marked as the last to stop. */
function checkNoConflict(candidates: MemberWithData[], statuses: Statuses): Refused | undefined {
  if (new Set(candidates.map(({ uuid }) => uuid).filter(isKnownUuid)).size > 1)
    return overridableRefusal(
      "cannot start the cluster, because its members have different cluster state UUIDs",
      statuses,
      `decide which data to keep. On each member with a different UUID, ${moveDataAsideInstructions}`,
    );
  if (candidates.filter(({ safeToBootstrap }) => safeToBootstrap).length > 1)
    return overridableRefusal(
      "cannot start the cluster, because more than one member is marked safe to bootstrap",
      statuses,
      `each of these members ran alone, so decide which one's data to keep. On each of the others, ${moveDataAsideInstructions}`,
    );
  return undefined;
}

function checkPositionsKnown(unpositioned: MemberWithData[], statuses: Statuses): Refused | undefined {
  if (unpositioned.length === 0) return undefined;
  const names = unpositioned.map(({ name }) => name).join(", ");
  return overridableRefusal(
    "cannot find the newest data while a member's position is unknown",
    statuses,
    `run \`journalctl -u datastores-position\` on ${names} to see why the database cannot recover its position, and fix the cause. To continue without that data, do this on ${names}: ${moveDataAsideInstructions}`,
  );
}

/**
 * Checks whether a member is a better one to start from than `best`. The higher sequence number wins. On a tie, whole
 * data wins, because torn data forces a full state transfer to every other member. Then `safe_to_bootstrap` decides.
 */
function isBetterCandidate(member: MemberWithData, best: MemberWithData): boolean {
  if (member.seqno !== best.seqno) return member.seqno > best.seqno;
  if (member.is !== best.is) return member.is === "whole";
  return member.safeToBootstrap && !best.safeToBootstrap;
}

function newestDataUnusableRefusal(newer: MemberWithData[], statuses: Statuses): Refused {
  const names = newer.map(({ name }) => name).join(", ");
  const leftMemberAdvice = newer.every(canBootstrapFrom)
    ? `To start from that data although its member left, set left to false in ${volumeMarkerFile} on that member. `
    : "";
  return overridableRefusal(
    "cannot start the cluster, because the newest data is incomplete or is on a member that left",
    statuses,
    `find out why the data on ${names} is newer. ${leftMemberAdvice}To continue without that data, do this on ${names}: ${moveDataAsideInstructions}`,
  );
}
