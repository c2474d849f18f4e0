import { oncePerStep } from "../../member/runContext";
import { moveOldDataAside } from "../../member/dataDirectory";
import { mountDataVolume } from "../../member/prepare";
import { enrolHosts } from "./enrol";
import { waitForAllNodesUp } from "./gates";
import { deleteAdmintoolsConf } from "./hosts";
import { bootstrap, drain, join, leave, markAsMembers, applyKSafety, rebalance } from "./nodes";
import { applyLicenseAndParameters } from "./parameters";
import { dataPath } from "./layout";
import type { Action } from "./plan";
import { configure, fetchPackage, install, createDataDirectory, type ActionHandler } from "./prepare";
import { applySecuritySettings } from "./secure";
import { stopAndHold, rebuild, recover, resize, restart, start, waitUntilSettled } from "./startStop";

const clean: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await deleteAdmintoolsConf(guest);
  await moveOldDataAside(cluster, member, dataPath);
  await createDataDirectory(guest);
};

const verify: ActionHandler = oncePerStep(async (cluster, members) => {
  await waitForAllNodesUp(cluster);
  await markAsMembers(cluster, members);
});

/** The function that performs each kind of plan step, keyed by action name. */
export const handlers: Record<Action, ActionHandler> = {
  wait: waitUntilSettled,
  fetch: fetchPackage,
  install,
  mount: mountDataVolume,
  configure,
  clean,
  enrol: enrolHosts,
  bootstrap,
  start,
  recover,
  tune: applyLicenseAndParameters,
  join,
  rebalance,
  protect: applyKSafety,
  secure: applySecuritySettings,
  restart,
  resize,
  rebuild,
  drain,
  leave,
  hold: stopAndHold,
  verify,
};
