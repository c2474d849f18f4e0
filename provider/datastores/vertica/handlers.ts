import { handlerThatRunsOncePerStep } from "../../member/runContext";
import { moveOldDataAside } from "../../member/dataDirectory";
import { mountDataVolume } from "../../member/prepare";
import { addHostsToCluster } from "./enrol";
import { waitForAllNodesUp } from "./gates";
import { deleteAdmintoolsConf } from "./hosts";
import {
  createDatabase,
  moveDataOffNodes,
  addOrRecoverNode,
  removeNodeAndHost,
  markMembersAsJoined,
  applyKSafety,
  rebalanceAfterAddingNodes,
} from "./nodes";
import { applyLicenseAndParameters } from "./parameters";
import { dataPath } from "./layout";
import type { Action } from "./plan";
import {
  configureMember,
  fetchVerticaPackage,
  installVertica,
  createDataDirectory,
  type ActionHandler,
} from "./prepare";
import { applySecuritySettings } from "./secure";
import {
  stopAndKeepStopped,
  rebuildMemberServer,
  recoverFromLastGoodEpoch,
  resizeMemberServer,
  restartMember,
  startNodesOrDatabase,
  waitUntilMemberIsIdle,
} from "./startStop";

const clean: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await deleteAdmintoolsConf(guest);
  await moveOldDataAside(cluster, member, dataPath);
  await createDataDirectory(guest);
};

const verify: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  await waitForAllNodesUp(cluster);
  await markMembersAsJoined(cluster, members);
});

/** The function that performs each kind of plan step, keyed by action name. */
export const handlersByAction: Record<Action, ActionHandler> = {
  wait: waitUntilMemberIsIdle,
  fetch: fetchVerticaPackage,
  install: installVertica,
  mount: mountDataVolume,
  configure: configureMember,
  clean,
  enrol: addHostsToCluster,
  bootstrap: createDatabase,
  start: startNodesOrDatabase,
  recover: recoverFromLastGoodEpoch,
  tune: applyLicenseAndParameters,
  join: addOrRecoverNode,
  rebalance: rebalanceAfterAddingNodes,
  protect: applyKSafety,
  secure: applySecuritySettings,
  restart: restartMember,
  resize: resizeMemberServer,
  rebuild: rebuildMemberServer,
  drain: moveDataOffNodes,
  leave: removeNodeAndHost,
  hold: stopAndKeepStopped,
  verify,
};
