import { markStopped, isMarkedStopped } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { memberNamesOf } from "../../../planning/spec";
import { waitForExactMembers, findServingMembers, type GaleraContext } from "./gates";
import { installUnitGuards, type ActionHandler } from "./prepare";
import { stop } from "./stop";
import { guestOf } from "../guest";

/**
 * Stops a member and keeps it stopped until the cluster is started again. Before the stop, waits until every member
 * that is not held yet is in the cluster. After the stop, waits until the cluster no longer counts this member. The
 * volume is marked first, so that a reboot in between does not start the server. A member that is already down is only
 * marked.
 */
export const hold: ActionHandler = async (cluster, member) => {
  const guest = await guestOf(cluster, member.name);
  const serving = await findServingMembers(cluster, allMemberNames(cluster));
  const isMemberServing = serving.includes(member.name);
  if (isMemberServing) await waitForExactMembers(cluster, await membersNotYetHeld(cluster, serving), guest);
  await installUnitGuards(guest);
  await markStopped(guest, cluster.spec.owner, member);
  await stop(cluster, member);
  const others = serving.filter((name) => name !== member.name);
  if (isMemberServing && others.length > 0) await waitForExactMembers(cluster, others, guest);
};

/** Returns the desired members that should still be in the cluster: all except those that are held and stopped. */
async function membersNotYetHeld(cluster: GaleraContext, serving: string[]): Promise<string[]> {
  const held = await Promise.all(
    memberNamesOf(cluster.spec).map(async (name) => isMarkedStopped(await guestOf(cluster, name))),
  );
  return memberNamesOf(cluster.spec).filter((name, index) => !held[index] || serving.includes(name));
}
