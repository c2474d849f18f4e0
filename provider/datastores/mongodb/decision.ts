import { Refused } from "../../errors";
import { namesOf } from "../../member/status";
import type { Recovery } from "../../planning/spec";
import { hashOf, holding } from "./evidence";
import { groupOf } from "./roles";
import { newest, type ReplicaSet } from "./sets";
import { describeMembers, serves, runningMembers, type Status, type RunningStatus } from "./status";

/** A replica set without a primary: the member with the newest data, who votes in its set, and who of them is there. */
interface Votes {
  best: [name: string, view: RunningStatus];
  voters: string[];
  there: string[];
}

/** Undefined for a replica set that has a primary, or was never begun. */
export function votesWithoutPrimary({ sights: statuses, primary }: ReplicaSet): Votes | undefined {
  const views = runningMembers(statuses).filter(([, view]) => view.set !== undefined && view.state !== "removed");
  const best = newest(views);
  if (primary || !best) return undefined;
  const { voters } = best[1];
  return { best, voters, there: namesOf(views.filter(([name, view]) => voters.includes(name) && serves(view))) };
}

/** Whether a replica set can elect no primary any more. */
export function hasLostMajority(set: ReplicaSet): boolean {
  const votes = votesWithoutPrimary(set);
  return votes !== undefined && votes.there.length <= votes.voters.length / 2;
}

/** The members that a person may choose: they have all data, and none has newer ones. */
function choicesIn(set: ReplicaSet): string[] {
  const { best, there } = votesWithoutPrimary(set)!;
  return namesOf(set.sights.filter(([name, status]) => there.includes(name) && holding(status) === holding(best[1])));
}

/** Voters that nobody sees. They may run, be a majority and take writes: a decision would make a second primary. */
const unseenIn = (set: ReplicaSet): string[] =>
  votesWithoutPrimary(set)!.voters.filter((name) => !namesOf(set.sights).includes(name));

/** What a person can do about a replica set that has lost most of its votes. */
export function waysOn(set: ReplicaSet): string {
  const first =
    "attach the volumes that hold the data of the others. If they are lost, so may be writes that were acknowledged: restore a backup in a new cluster";
  const [from] = choicesIn(set);
  const unseen = unseenIn(set);
  if (unseen.length > 0)
    return `${first}. Or delete the servers of ${unseen.join(", ")}, want them as members again, and run \`pulumi refresh\`: then it says how to go on without their data`;
  if (from === undefined) return first;
  if (!set.sights.some(([name, status]) => name === from && status.is === "up" && status.optime))
    return `${first}. \`pulumi refresh\` shows how far the data of ${from} are, and how to go on with them`;
  return `${first}. Or go on with what ${from} has, the newest of all: \`recovery: { from: "${from}", evidence: "${hashOf(set)}" }\``;
}

/** The member that a person has chosen to go on from. Undefined unless its replica set has lost most of its votes. */
export function chosenBy(recovery: Recovery | undefined, sets: ReplicaSet[]): string | undefined {
  const set = sets.find(({ name }) => recovery !== undefined && name === groupOf(recovery.from));
  if (!recovery || !set || !hasLostMajority(set) || unseenIn(set).length > 0) return undefined;
  if (recovery.evidence !== hashOf(set))
    throw new Refused(
      "a decision counts only for what was seen when it was made",
      `${describeMembers(set.sights)}, in short ${hashOf(set)}, and \`recovery.evidence\` is "${recovery.evidence}"`,
      waysOn(set),
    );
  if (!choicesIn(set).includes(recovery.from))
    throw new Refused("`recovery.from` names a member with the newest data", describeMembers(set.sights), waysOn(set));
  return recovery.from;
}

/** What is seen once a member is the primary of its replica set, and its only voter. */
export function ledBy(chosen: string, observed: Record<string, Status>): Record<string, Status> {
  const self = observed[chosen] as RunningStatus;
  const others = [...self.voters, ...self.others].filter((name) => name !== chosen);
  const away = others.filter((name) => observed[name]?.is !== "up");
  return { ...observed, [chosen]: { ...self, state: "primary", voters: [chosen], others, away } };
}
