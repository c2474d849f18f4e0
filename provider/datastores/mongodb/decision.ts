import { Refused } from "../../errors";
import { memberNamesFromStatuses } from "../../member/status";
import type { RecoveryDecision } from "../../planning/spec";
import { hashMemberOptimes, formatLastAppliedOptime } from "./evidence";
import { memberGroupNameOf } from "./roles";
import { memberWithNewestData, type ReplicaSet } from "./sets";
import { describeMemberStatuses, isServingClients, runningMembers, type Status, type RunningStatus } from "./status";

/** The voting members of a replica set that has no primary, and which of them are available. */
interface Votes {
  /** The member with the newest data. */
  newestMember: [name: string, view: RunningStatus];
  /** The voting members, according to the replica set configuration on `newestMember`. */
  voters: string[];
  /** The voting members that are running and have a full copy of the data. */
  available: string[];
}

/**
 * Lists the voting members of a replica set that has no primary, and which of them are available. Returns undefined if
 * the set has a primary or was never initiated.
 */
export function votersOfSetWithoutPrimary({ statuses, primary }: ReplicaSet): Votes | undefined {
  const views = runningMembers(statuses).filter(([, view]) => view.set !== undefined && view.state !== "removed");
  const best = memberWithNewestData(views);
  if (primary || !best) return undefined;
  const { voters } = best[1];
  return {
    newestMember: best,
    voters,
    available: memberNamesFromStatuses(views.filter(([name, view]) => voters.includes(name) && isServingClients(view))),
  };
}

/** Returns whether a replica set has too few available voters to elect a primary. */
export function hasLostMajority(set: ReplicaSet): boolean {
  const votes = votersOfSetWithoutPrimary(set);
  return votes !== undefined && votes.available.length <= votes.voters.length / 2;
}

/** Returns the members that the user may choose for a forced recovery: the available voters with the newest data. */
function recoveryCandidates(set: ReplicaSet): string[] {
  const { newestMember, available } = votersOfSetWithoutPrimary(set)!;
  return memberNamesFromStatuses(
    set.statuses.filter(
      ([name, status]) =>
        available.includes(name) && formatLastAppliedOptime(status) === formatLastAppliedOptime(newestMember[1]),
    ),
  );
}

/**
 * Returns the voting members for which there is no observed status. They may still be running, form a majority and
 * accept writes. A forced recovery would then create a second primary.
 */
const unobservedVoters = (set: ReplicaSet): string[] =>
  votersOfSetWithoutPrimary(set)!.voters.filter((name) => !memberNamesFromStatuses(set.statuses).includes(name));

/** Returns the part of an error message that tells the user how to recover a replica set that lost its majority. */
export function adviceForLostMajority(set: ReplicaSet): string {
  const mainAdvice =
    "attach the volumes that hold the other members' data. If those volumes are lost, acknowledged writes may be lost too, so restore a backup into a new cluster";
  const [from] = recoveryCandidates(set);
  const unobserved = unobservedVoters(set);
  if (unobserved.length > 0)
    return `${mainAdvice}. To continue without the data of ${unobserved.join(", ")} instead, delete their servers, add them back as members, and run \`pulumi refresh\` to see the next step`;
  if (from === undefined) return mainAdvice;
  if (!set.statuses.some(([name, status]) => name === from && status.is === "up" && status.optime))
    return `${mainAdvice}. To recover from ${from} instead, run \`pulumi refresh\` to see how recent its data is and what to set`;
  return `${mainAdvice}. To recover from ${from} instead, which has the newest data, set \`recovery: { from: "${from}", evidence: "${hashMemberOptimes(set)}" }\``;
}

/**
 * Validates the user's `recovery` argument, and returns the member that a forced recovery should make primary.
 *
 * - Returns undefined if that member's replica set has not lost its majority.
 * - Returns undefined if a voting member has no observed status.
 * - Throws if `recovery.evidence`, a hash of the members' optimes, is out of date.
 * - Throws if the member in `recovery.from` does not have the newest data.
 */
export function memberToRecoverFrom(recovery: RecoveryDecision | undefined, sets: ReplicaSet[]): string | undefined {
  const set = sets.find(({ name }) => recovery !== undefined && name === memberGroupNameOf(recovery.from));
  if (!recovery || !set || !hasLostMajority(set) || unobservedVoters(set).length > 0) return undefined;
  if (recovery.evidence !== hashMemberOptimes(set))
    throw new Refused(
      "cannot force a recovery, because `recovery.evidence` does not match the current state of the members",
      `${describeMemberStatuses(set.statuses)}; the current evidence is "${hashMemberOptimes(set)}" (a hash of the members' optimes), but \`recovery.evidence\` is "${recovery.evidence}"`,
      adviceForLostMajority(set),
    );
  if (!recoveryCandidates(set).includes(recovery.from))
    throw new Refused(
      "must set `recovery.from` to a member that has the newest data",
      describeMemberStatuses(set.statuses),
      adviceForLostMajority(set),
    );
  return recovery.from;
}

/** Predicts the members' statuses after a forced recovery, which makes `chosen` the primary and only voter. */
export function predictStatusesAfterRecovery(chosen: string, observed: Record<string, Status>): Record<string, Status> {
  const self = observed[chosen] as RunningStatus;
  const others = [...self.voters, ...self.others].filter((name) => name !== chosen);
  const away = others.filter((name) => observed[name]?.is !== "up");
  return { ...observed, [chosen]: { ...self, state: "primary", voters: [chosen], others, away } };
}
