import { markMemberStopped, isMemberMarkedStopped } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { memberNamesOf } from "../../../planning/spec";
import { waitUntilMembershipMatches, findServingMembers, type GaleraContext } from "./gates";
import { installSystemdStartChecks, type ActionHandler } from "./prepare";
import { stopDatabase } from "./stop";
import { connectToMember } from "../guest";

/**
 * Stops one member as part of a planned shutdown of the cluster, and keeps it stopped until the cluster is started
 * again. If the member is running, this waits for a stable cluster both before and after the stop.
 */
export const stopAndKeepStopped: ActionHandler = async (cluster, member) => {
  const guest = await connectToMember(cluster, member.name);
  const serving = await findServingMembers(cluster, allMemberNames(cluster));
  const isMemberServing = serving.includes(member.name);
  if (isMemberServing) await waitUntilMembershipMatches(cluster, await membersNotYetHeld(cluster, serving), guest);
  await installSystemdStartChecks(guest);
  // The volume is marked before the stop, so that a reboot in between does not start the server again.
  await markMemberStopped(guest, cluster.spec.owner, member);
  await stopDatabase(cluster, member);
  const others = serving.filter((name) => name !== member.name);
  if (isMemberServing && others.length > 0) await waitUntilMembershipMatches(cluster, others, guest);
};

/** Returns the members that should still be in the cluster, because the planned shutdown has not stopped them yet. */
async function membersNotYetHeld(cluster: GaleraContext, serving: string[]): Promise<string[]> {
  const held = await Promise.all(
    memberNamesOf(cluster.spec).map(async (name) => isMemberMarkedStopped(await connectToMember(cluster, name))),
  );
  return memberNamesOf(cluster.spec).filter((name, index) => !held[index] || serving.includes(name));
}
