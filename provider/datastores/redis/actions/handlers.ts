import { withStagedSettings } from "../../../member/stagedSettings";
import { mountDataVolume } from "../../../member/prepare";
import { bootstrapCluster } from "./bootstrap";
import { stopMemberAndKeepStopped } from "./hold";
import { joinMemberToCluster } from "./join";
import { removeMemberFromCluster } from "./leave";
import { rebuildMemberServer, resizeMemberServer, restartMember, stagedRestart } from "./maintenance";
import { moveSlots } from "../slots/move";
import type { Action } from "../plan";
import { configureMember, installRedisPackages, updateClientAclUser, type ActionHandler } from "./prepare";
import { promoteReplica } from "../failover/promote";
import { saveToDisk } from "../persistence/saving";
import { resetMemberData, startMember } from "./start";
import { verifyMemberHealth } from "./verify";

/** Migrates slots to another member, and waits until that member has saved the keys to disk. */
const move: ActionHandler = async (cluster, member, step) => {
  await moveSlots(cluster, member, step);
  await saveToDisk(cluster, [step.to!], await cluster.guest(step.to!));
  // The source's last snapshot still contains the migrated keys, so take a new one. If the source restarted from the
  // old snapshot, the next `pulumi up` would migrate those keys again, including keys that clients have deleted since.
  if (cluster.spec.options.persistence === "snapshots")
    await saveToDisk(cluster, [member.name], await cluster.guest(member.name));
};

/** The function that performs each kind of plan step on a member, by action name. */
export const handlersByAction: Record<Action, ActionHandler> = {
  install: installRedisPackages,
  mount: mountDataVolume,
  configure: configureMember,
  secure: updateClientAclUser,
  clean: resetMemberData,
  start: startMember,
  bootstrap: bootstrapCluster,
  join: joinMemberToCluster,
  move,
  promote: promoteReplica,
  leave: removeMemberFromCluster,
  restart: withStagedSettings(restartMember, stagedRestart),
  resize: withStagedSettings(resizeMemberServer, stagedRestart),
  rebuild: rebuildMemberServer,
  hold: stopMemberAndKeepStopped,
  verify: verifyMemberHealth,
};
