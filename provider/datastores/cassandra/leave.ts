import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { markMemberStopped, writeVolumeMarker } from "../../guest/volume";
import { allMemberNames } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { waitForSuperuserLogin } from "./accounts";
import { executeCql, type CassandraContext } from "./cql";
import { waitForHealthyRing, readStatusCodesSeenByPeers, throwIfServerExited, findServingMembers } from "./gates";
import type { ActionHandler } from "./prepare";
import { drainAndStop } from "./start";
import { createProgressMeter } from "./progress";
import { readOperationMode, stallTimeoutSeconds } from "./streams";
import { installSystemdUnit, systemdUnitName } from "./unit";
import { runNodetoolJob } from "./nodetoolJobs";

/**
 * Decommissions a member, then stops and disables Cassandra on it. A member that has not finished joining the ring owns
 * no data, so it is only stopped.
 *
 * The decommission continues if `pulumi up` is interrupted. The next `pulumi up` waits for it to finish.
 */
export const decommissionAndStop: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const others = (await findServingMembers(cluster)).filter((name) => name !== member.name);
  const statusCodes = await readStatusCodesSeenByPeers(cluster, others, member.name);
  const mode = await readOperationMode(guest);
  const isJoining = mode.startsWith("JOINING") && statusCodes.every((each) => each.endsWith("J"));
  const ownsData = others.length === 0 || (statusCodes.length > 0 && !isJoining);
  if (ownsData && mode !== "DECOMMISSIONED") {
    if (mode !== "LEAVING") await decommission(cluster, member, others, mode === "DECOMMISSION_FAILED");
    await waitForDecommission(guest);
  }
  await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
  await guest.run(sh`systemctl disable --quiet ${systemdUnitName}`);
  await drainAndStop(guest);
  const remaining = await findServingMembers(cluster);
  if (remaining.length === 0) return;
  const except = allMemberNames(cluster).filter((name) => ![...remaining, member.name].includes(name));
  await waitForHealthyRing(cluster, remaining, await cluster.guest(remaining[0]!), { except });
};

/**
 * Waits for all other members to be up, then runs `nodetool decommission` on a member. Set `hasFailed` if an earlier
 * decommission of this member failed.
 */
async function decommission(
  cluster: CassandraContext,
  member: Member,
  others: string[],
  hasFailed: boolean,
): Promise<void> {
  const guest = await cluster.guest(member.name);
  // After a failed attempt, the ring may still show this member as leaving, so its own state is ignored.
  if (hasFailed) await waitForHealthyRing(cluster, others, guest, { except: [member.name] });
  else await waitForHealthyRing(cluster, [...others, member.name], guest, { idle: true });
  // The volume stays marked as holding data until the decommission has succeeded.
  await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await clearTransferredRanges(cluster, guest, member);
  await runNodetoolJob(guest, "decommission", ["decommission"]);
}

/**
 * Clears Cassandra's record of the token ranges that earlier decommission attempts transferred. Otherwise a new attempt
 * would skip those ranges, even after a restart. Writes made to them since the earlier attempt would be lost.
 */
async function clearTransferredRanges({ authority }: CassandraContext, guest: Guest, member: Member): Promise<void> {
  await executeCql(
    guest,
    member,
    await waitForSuperuserLogin(guest, member, authority),
    "TRUNCATE system.transferred_ranges_v2;",
  );
}

/** Waits until a server reports that it is decommissioned. Throws if the decommission fails or a restart cancels it. */
const waitForDecommission = (guest: Guest): Promise<void> =>
  waitUntil(
    `${guest.name} to decommission`,
    { seconds: stallTimeoutSeconds, every: 2000, log: guest.log, progress: createProgressMeter(guest) },
    async () => {
      await throwIfServerExited(guest);
      const mode = await readOperationMode(guest);
      if (["DECOMMISSION_FAILED", "NORMAL"].includes(mode))
        throw new Error(
          `${guest.name} could not decommission, and still has its data. Check \`sudo journalctl -u ${systemdUnitName}\` on that member, then run \`pulumi up\` again`,
        );
      return mode === "DECOMMISSIONED" || `its mode is ${mode || "unknown (no response)"}`;
    },
  );

/** Stops Cassandra on a member and keeps it stopped across reboots, until the cluster is started again. */
export const stopAndKeepStopped: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await installSystemdUnit(cluster, guest, member.address);
  // Mark the volume before stopping, so that a reboot cannot start the server again.
  await markMemberStopped(guest, cluster.spec.owner, member);
  await drainAndStop(guest);
};
