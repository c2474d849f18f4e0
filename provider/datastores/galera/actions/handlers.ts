import { sh, enableUnitScript } from "../../../guest/shell";
import { writeVolumeMarker } from "../../../guest/volume";
import { mountDataVolume } from "../../../member/prepare";
import { memberNamesOf } from "../../../planning/spec";
import { setUpAccounts } from "../accounts/secure";
import { enableAutomaticRecovery } from "../recovery/agent";
import { moveDataAside } from "../join/moveAside";
import { dataPath, accountsNotCreatedFlagFile } from "../settings/configuration";
import { waitUntilSynced, waitUntilDataIsOnDisk, startTimeoutSeconds, type GaleraContext } from "./gates";
import { stopAndKeepStopped } from "./hold";
import { joinMemberToCluster } from "../join/join";
import { leaveCluster } from "./leave";
import { isLockoutError } from "../accounts/logins";
import type { Action } from "../plan";
import { configureMember, installDatabase, type ActionHandler } from "./prepare";
import { rebuildMemberServer, shutDownForUpgrade, resizeMemberServer, restartMember } from "./restart";
import { queryWsrepStatus } from "../sql";
import { bootstrapNewCluster, recoverClusterFromMember } from "./start";
import { stopDatabase } from "./stop";
import { repairAndSyncSystemTables, upgradeSystemTables } from "../upgrade/tables";
import { connectToMember, connectToOtherMembers, type GaleraGuest } from "../guest";

/**
 * Creates the administrator and the other accounts that this package manages, so that clients can log in. It runs on
 * one member, which replicates the accounts to the others.
 */
const secure: ActionHandler = async (cluster, { name }) => {
  const guest = await connectToMember(cluster, name);
  await setUpAccounts(guest, await otherServingGuests(cluster, name), cluster.passwords);
  await guest.run(sh`rm -f ${dataPath}/${accountsNotCreatedFlagFile}; sync -f ${dataPath}`);
};

/**
 * Returns the other members that are in the primary component. Members that reject root's login are included too,
 * because their status cannot be read.
 */
async function otherServingGuests(cluster: GaleraContext, name: string): Promise<GaleraGuest[]> {
  const guests = await connectToOtherMembers(cluster, name);
  const statuses = await Promise.all(guests.map(queryWsrepStatus));
  return guests.filter((_, index) => {
    const { view, why } = statuses[index]!;
    return view?.cluster_status === "Primary" || isLockoutError(why);
  });
}

/**
 * Renames a member's obsolete data directory, so that the member can join the cluster without data. The data is
 * obsolete if the member was removed earlier, or if the operator forced a recovery from another member.
 */
const clean: ActionHandler = async (cluster, member, step) => {
  const guest = await connectToMember(cluster, member.name);
  await moveDataAside(guest, cluster, member, step?.argument === "given-up" ? step.argument : "left");
};

/** Upgrades the system tables of a running member. */
const upgrade: ActionHandler = async (cluster, { name }) => upgradeSystemTables(await connectToMember(cluster, name));

/**
 * Waits until all members form one Synced cluster, then sets `hasHadData` in the metadata file on the member's volume.
 * With that flag set, the member refuses to start if its data is missing. Also enables automatic recovery from a full
 * outage.
 */
const verify: ActionHandler = async (cluster, member) => {
  const guest = await connectToMember(cluster, member.name);
  await waitUntilSynced(cluster, memberNamesOf(cluster.spec), guest, { seconds: startTimeoutSeconds, exactly: true });
  // An interrupted join leaves its temporary server options behind. A leave that was interrupted and then reverted
  // leaves the unit disabled at boot.
  await guest.run(`systemctl unset-environment MYSQLD_OPTS; ${enableUnitScript(guest.vendor.unit)}`);
  await waitUntilDataIsOnDisk(guest);
  await repairAndSyncSystemTables(guest);
  await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await enableAutomaticRecovery(guest, cluster.spec, member);
};

export const handlersByAction: Record<Action, ActionHandler> = {
  install: installDatabase,
  mount: mountDataVolume,
  configure: configureMember,
  bootstrap: bootstrapNewCluster,
  recover: recoverClusterFromMember,
  secure,
  clean,
  join: joinMemberToCluster,
  restart: restartMember,
  resize: resizeMemberServer,
  rebuild: rebuildMemberServer,
  shutdown: shutDownForUpgrade,
  leave: leaveCluster,
  stop: stopDatabase,
  hold: stopAndKeepStopped,
  upgrade,
  verify,
};
