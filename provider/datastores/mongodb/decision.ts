import { Refused } from "../../errors";
import { namesOf } from "../../member/status";
import type { Recovery } from "../../planning/spec";
import { evidenceHashOf, dataPositionOf } from "./evidence";
import { groupOf } from "./roles";
import { memberWithNewestData, type ReplicaSet } from "./sets";
import { describeMembers, isServing, runningMembers, type Status, type RunningStatus } from "./status";

/** The votes of a replica set that has no primary. */
interface Votes {
  /** The member with the newest data. */
  newestMember: [name: string, view: RunningStatus];
  /** The voting members, according to that member's replica set configuration. */
  voters: string[];
  /** The voting members that are running and have a full copy of the data. */
  available: string[];
}

/** Returns the votes of a replica set without a primary. Returns undefined if it has one or was never initiated. */
export function votesWithoutPrimary({ statuses, primary }: ReplicaSet): Votes | undefined {
  const views = runningMembers(statuses).filter(([, view]) => view.set !== undefined && view.state !== "removed");
  const best = memberWithNewestData(views);
  if (primary || !best) return undefined;
  const { voters } = best[1];
  return {
    newestMember: best,
    voters,
    available: namesOf(views.filter(([name, view]) => voters.includes(name) && isServing(view))),
  };
}

/** Returns whether a replica set has too few available voters to elect a primary. */
export function hasLostMajority(set: ReplicaSet): boolean {
  const votes = votesWithoutPrimary(set);
  return votes !== undefined && votes.available.length <= votes.voters.length / 2;
}

/** Returns the members that the user may recover from: the available voters that have the newest data. */
function recoveryCandidates(set: ReplicaSet): string[] {
  const { newestMember: best, available: there } = votesWithoutPrimary(set)!;
  return namesOf(
    set.statuses.filter(([name, status]) => there.includes(name) && dataPositionOf(status) === dataPositionOf(best[1])),
  );
}

/**
 * Returns the voters that were not observed. They may still be running, form a majority and accept writes, so a forced
 * recovery could create a second primary.
 */
const unobservedVoters = (set: ReplicaSet): string[] =>
  votesWithoutPrimary(set)!.voters.filter((name) => !namesOf(set.statuses).includes(name));

/** Returns the user's options for a replica set that has lost its majority, for the "Way forward" of a refusal. */
export function recoveryAdvice(set: ReplicaSet): string {
  const mainAdvice =
    "attach the volumes that hold the other members' data. If those volumes are lost, acknowledged writes may be lost too, so restore a backup into a new cluster";
  const [from] = recoveryCandidates(set);
  const unobserved = unobservedVoters(set);
  if (unobserved.length > 0)
    return `${mainAdvice}. To continue without the data of ${unobserved.join(", ")} instead, delete their servers, add them back as members, and run \`pulumi refresh\` to see the next step`;
  if (from === undefined) return mainAdvice;
  if (!set.statuses.some(([name, status]) => name === from && status.is === "up" && status.optime))
    return `${mainAdvice}. To recover from ${from} instead, run \`pulumi refresh\` to see how recent its data is and what to set`;
  return `${mainAdvice}. To recover from ${from} instead, which has the newest data, set \`recovery: { from: "${from}", evidence: "${evidenceHashOf(set)}" }\``;
}

/**
 * Returns the member that the user chose in `recovery.from`, or undefined unless its replica set has lost its majority
 * and all voters were observed. Throws if the evidence is outdated or the member lacks the newest data.
 */
export function chosenRecoveryMember(recovery: Recovery | undefined, sets: ReplicaSet[]): string | undefined {
  const set = sets.find(({ name }) => recovery !== undefined && name === groupOf(recovery.from));
  if (!recovery || !set || !hasLostMajority(set) || unobservedVoters(set).length > 0) return undefined;
  if (recovery.evidence !== evidenceHashOf(set))
    throw new Refused(
      "cannot recover, because `recovery.evidence` does not match the current state of the members",
      `${describeMembers(set.statuses)}; the current evidence is "${evidenceHashOf(set)}", but \`recovery.evidence\` is "${recovery.evidence}"`,
      recoveryAdvice(set),
    );
  if (!recoveryCandidates(set).includes(recovery.from))
    throw new Refused(
      "must set `recovery.from` to a member that has the newest data",
      describeMembers(set.statuses),
      recoveryAdvice(set),
    );
  return recovery.from;
}

/** Returns the expected statuses after the chosen member has become the primary and only voter of its replica set. */
export function statusesAfterRecovery(chosen: string, observed: Record<string, Status>): Record<string, Status> {
  const self = observed[chosen] as RunningStatus;
  const others = [...self.voters, ...self.others].filter((name) => name !== chosen);
  const away = others.filter((name) => observed[name]?.is !== "up");
  return { ...observed, [chosen]: { ...self, state: "primary", voters: [chosen], others, away } };
}
