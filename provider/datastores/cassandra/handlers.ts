import { observeDataVolume } from "../../guest/volume";
import { moveOldDataAside } from "../../member/dataDirectory";
import { mountDataVolume } from "../../member/prepare";
import { withStagedSettings } from "../../member/stagedSettings";
import { memberNamesOf } from "../../planning/spec";
import { setUpSuperuserRoles } from "./accounts";
import { dataPath } from "./configuration";
import { waitForHealthyRing } from "./gates";
import { joinRing } from "./join";
import { stopAndKeepStopped, decommissionAndStop } from "./leave";
import { cleanupNeededFlagFile } from "./observe";
import type { Action } from "./plan";
import { configureMember, installCassandra, type ActionHandler } from "./prepare";
import { forgetRepairedRanges, repairRangesOfLostMember } from "./repair";
import { rebuildMemberServer, shutDownForUpgrade, resizeMemberServer, restartMember, stagedRestart } from "./restart";
import { bootstrapRing, markMemberAsJoined, startMember } from "./start";
import { runFullRepair, runCleanup, removeDeadNode, cleanUpAfterJoins, upgradeSstables } from "./nodetoolJobs";

/** Waits until all members form a healthy ring. Then records on this member's volume that it has joined the ring. */
const verify: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await waitForHealthyRing(cluster, memberNamesOf(cluster.spec), guest);
  const [{ hasHadData }] = await observeDataVolume(guest, cluster.spec.owner, member, ":");
  if (!hasHadData) {
    // The member finished joining after its run was interrupted. It may have been new or have replaced a lost member,
    // so run both the cleanup and the repair.
    await runCleanup(guest);
    await runFullRepair(guest);
  }
  await forgetRepairedRanges(guest);
  await markMemberAsJoined(cluster, member);
};

/** The function that performs each kind of plan step, keyed by action name. */
export const handlersByAction: Record<Action, ActionHandler> = {
  install: installCassandra,
  mount: mountDataVolume,
  configure: configureMember,
  bootstrap: bootstrapRing,
  secure: setUpSuperuserRoles,
  start: startMember,
  clean: (cluster, member) => moveOldDataAside(cluster, member, dataPath, [cleanupNeededFlagFile]),
  repair: repairRangesOfLostMember,
  join: joinRing,
  remove: removeDeadNode,
  tidy: cleanUpAfterJoins,
  restart: withStagedSettings(restartMember, stagedRestart),
  resize: withStagedSettings(resizeMemberServer, stagedRestart),
  rebuild: rebuildMemberServer,
  shutdown: shutDownForUpgrade,
  leave: decommissionAndStop,
  hold: stopAndKeepStopped,
  upgrade: upgradeSstables,
  verify,
};
