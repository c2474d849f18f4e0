import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { markStopped, writeMarker } from "../../guest/volume";
import { allMemberNames } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { waitForAdminLogin } from "./accounts";
import { executeCql, type CassandraContext } from "./cql";
import { waitForHealthyRing, statusCodesSeenBy, throwIfServerExited, findServingMembers } from "./gates";
import type { ActionHandler } from "./prepare";
import { drainAndStop } from "./start";
import { readOperationMode, readStreamProgress, stallTimeoutSeconds } from "./streams";
import { installGuardedUnit, unit } from "./unit";
import { runNodetoolJob } from "./nodetoolJobs";

/**
 * Decommissions a member, then stops and disables its server. If the run is interrupted, the decommission continues and
 * the next run waits for it. A member that is not in the ring, or is still joining, has no unique data and is only
 * stopped.
 */
export const leave: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const others = (await findServingMembers(cluster)).filter((name) => name !== member.name);
  const statusCodes = await statusCodesSeenBy(cluster, others, member.name);
  const mode = await readOperationMode(guest);
  const isJoining = mode.startsWith("JOINING") && statusCodes.every((each) => each.endsWith("J"));
  const ownsData = others.length === 0 || (statusCodes.length > 0 && !isJoining);
  if (ownsData && mode !== "DECOMMISSIONED") {
    if (mode !== "LEAVING") await decommission(cluster, member, others, mode === "DECOMMISSION_FAILED");
    await waitForDecommission(guest);
  }
  await writeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
  await guest.run(sh`systemctl disable --quiet ${unit}`);
  await drainAndStop(guest);
  const remaining = await findServingMembers(cluster);
  if (remaining.length === 0) return;
  const except = allMemberNames(cluster).filter((name) => ![...remaining, member.name].includes(name));
  await waitForHealthyRing(cluster, remaining, await cluster.guest(remaining[0]!), { except });
};

/**
 * Runs `nodetool decommission` once all other members are up. The member stays marked as holding data until that
 * succeeds. After a failed attempt (`hasFailed`), the ring may still show it as leaving.
 */
async function decommission(
  cluster: CassandraContext,
  member: Member,
  others: string[],
  hasFailed: boolean,
): Promise<void> {
  const guest = await cluster.guest(member.name);
  if (hasFailed) await waitForHealthyRing(cluster, others, guest, { except: [member.name] });
  else await waitForHealthyRing(cluster, [...others, member.name], guest, { idle: true });
  await writeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await clearTransferredRanges(cluster, guest, member);
  await runNodetoolJob(guest, "decommission", ["decommission"]);
}

/**
 * Clears the server's record of the ranges that earlier decommission attempts transferred. Cassandra skips those
 * ranges, even after a restart returned the member to normal, so the writes that it acknowledged since would be lost.
 */
async function clearTransferredRanges({ authority }: CassandraContext, guest: Guest, member: Member): Promise<void> {
  await executeCql(
    guest,
    member,
    await waitForAdminLogin(guest, member, authority),
    "TRUNCATE system.transferred_ranges_v2;",
  );
}

/**
 * Waits until a server reports that it is decommissioned. Throws if that failed, or a restart returned it to normal.
 */
const waitForDecommission = (guest: Guest): Promise<void> =>
  eventually(
    `${guest.name} to decommission`,
    { seconds: stallTimeoutSeconds, every: 2000, log: guest.log, progress: () => readStreamProgress(guest) },
    async () => {
      await throwIfServerExited(guest);
      const mode = await readOperationMode(guest);
      if (["DECOMMISSION_FAILED", "NORMAL"].includes(mode))
        throw new Error(
          `${guest.name} could not decommission, and still has its data. Check \`sudo journalctl -u ${unit}\` there, then run \`pulumi up\` again`,
        );
      return mode === "DECOMMISSIONED" || `its mode is ${mode || "unknown (no response)"}`;
    },
  );

/** Stops a member until the cluster is started again. The volume is marked first, so that a reboot cannot start it. */
export const hold: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await installGuardedUnit(cluster, guest, member.address);
  await markStopped(guest, cluster.spec.owner, member);
  await drainAndStop(guest);
};
