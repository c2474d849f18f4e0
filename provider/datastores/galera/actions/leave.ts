import { observeDataVolume, writeVolumeMarker } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { memberNamesOf } from "../../../planning/spec";
import { waitUntilMembershipMatches, findServingMembers } from "./gates";
import type { ActionHandler } from "./prepare";
import { stopDatabase } from "./stop";
import { connectToMember } from "../guest";

/**
 * Removes a member from the cluster. The member shuts down gracefully, so the others reduce the cluster size and keep
 * their quorum. Its systemd unit is disabled, and its volume records that the member has left.
 *
 * Before and after the stop, this waits until all remaining members are in the cluster. That ensures that the removed
 * member does not hold the only copy of the newest rows.
 */
export const leaveCluster: ActionHandler = async (cluster, member) => {
  const guest = await connectToMember(cluster, member.name);
  const desired = memberNamesOf(cluster.spec);
  const serving = await findServingMembers(cluster, allMemberNames(cluster));
  const staying = allMemberNames(cluster).filter(
    (name) => name !== member.name && (serving.includes(name) || desired.includes(name)),
  );
  const isMemberServing = serving.includes(member.name);
  // The cluster also counts a member that is still receiving a state transfer, which may take hours. If all remaining
  // members are serving, such a member is stopped without waiting.
  if (isMemberServing || !desired.every((name) => serving.includes(name)))
    await waitUntilMembershipMatches(cluster, isMemberServing ? [...staying, member.name] : staying, guest);
  await guest.run(`systemctl disable --quiet ${guest.vendor.unit}`);
  await stopDatabase(cluster, member);
  await waitUntilMembershipMatches(cluster, staying, guest);
  const [{ disk, hasHadData }] = await observeDataVolume(guest, cluster.spec.owner, member, ":");
  if (disk === "ours") await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData, left: true });
};
