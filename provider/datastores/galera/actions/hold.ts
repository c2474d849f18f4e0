import { markStopped, isMarkedStopped } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { memberNamesOf } from "../../../planning/spec";
import { waitForExactMembers, findServingMembers, type GaleraContext } from "./gates";
import { installUnitGuards, type ActionHandler } from "./prepare";
import { stop } from "./stop";
import { guestOf } from "../guest";

/**
 * Stops one member as part of a planned shutdown of the cluster, and keeps it stopped until the cluster is started
 * again. If the member is running, this waits for a stable cluster both before and after the stop.
 */
export const hold: ActionHandler = async (cluster, member) => {
  const guest = await guestOf(cluster, member.name);
  const serving = await findServingMembers(cluster, allMemberNames(cluster));
  const isMemberServing = serving.includes(member.name);
  if (isMemberServing) await waitForExactMembers(cluster, await membersNotYetHeld(cluster, serving), guest);
  await installUnitGuards(guest);
  // The volume is marked before the stop, so that a reboot in between does not start the server again.
  await markStopped(guest, cluster.spec.owner, member);
  await stop(cluster, member);
  const others = serving.filter((name) => name !== member.name);
  if (isMemberServing && others.length > 0) await waitForExactMembers(cluster, others, guest);
};

/** Returns the members that should still be in the cluster, because the planned shutdown has not stopped them yet. */
async function membersNotYetHeld(cluster: GaleraContext, serving: string[]): Promise<string[]> {
  const held = await Promise.all(
    memberNamesOf(cluster.spec).map(async (name) => isMarkedStopped(await guestOf(cluster, name))),
  );
  return memberNamesOf(cluster.spec).filter((name, index) => !held[index] || serving.includes(name));
}
