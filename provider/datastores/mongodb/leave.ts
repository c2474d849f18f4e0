import { sh } from "../../guest/shell";
import { writeVolumeMarker } from "../../guest/volume";
import { hostAndPortOf } from "./configuration";
import { waitForHealthyReplicaSet, waitForPrimary, findRunningRouter } from "./healthChecks";
import type { ActionHandler } from "./prepare";
import { memberGroupNameOf, memberHasDataVolume } from "./roles";
import { listShards } from "./sharding";
import { stopServer } from "./start";
import { systemdUnitOf } from "./vendor";
import { setVotingStatus, stepDown } from "./votes";

/**
 * Removes a member from its replica set, then stops and disables MongoDB on it. If the member's whole shard is being
 * removed, the replica set configuration is left unchanged.
 */
export const removeAndStopMember: ActionHandler = async (cluster, member, { argument }) => {
  const guest = await cluster.guest(member.name);
  if (argument === "shard") {
    const shard = memberGroupNameOf(member.name);
    if (shard in (await listShards(await findRunningRouter(cluster))))
      throw new Error(
        `cannot stop ${member.name}, because shard ${shard} is still part of the cluster. Run \`pulumi up\` again to drain the shard`,
      );
  } else if (memberHasDataVolume(member.name)) {
    await waitForHealthyReplicaSet(cluster, member.name);
    await stepDown(cluster, member);
    await setVotingStatus(cluster, member, "none");
  }
  if (memberHasDataVolume(member.name))
    await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
  await guest.run(sh`systemctl disable --quiet ${systemdUnitOf(member.name)}`);
  await stopServer(guest);
};

/** Removes a permanently lost member from its replica set's configuration. */
export const removeLostMember: ActionHandler = async (cluster, { name }, { argument }) => {
  const lostMember = cluster.leaving.find((member) => member.name === argument)!;
  const { guest, replication } = await waitForPrimary(cluster, name);
  if (replication.status.members!.some((each) => each.name === hostAndPortOf(lostMember) && each.health === 1))
    throw new Error(
      `cannot remove ${argument} as a lost member, because the primary ${guest.name} can still reach it. If the member is meant to be gone, power it off. Then run \`pulumi up\` again`,
    );
  await setVotingStatus(cluster, lostMember, "none", name);
};
