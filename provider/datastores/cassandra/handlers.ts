import { observeDataVolume } from "../../guest/volume";
import { moveOldDataAside } from "../../member/dataDirectory";
import { mountDataVolume } from "../../member/prepare";
import { memberNamesOf } from "../../planning/spec";
import { secure } from "./accounts";
import { dataPath } from "./configuration";
import { waitForHealthyRing } from "./gates";
import { join } from "./join";
import { hold, leave } from "./leave";
import { cleanupMarkerFile } from "./observe";
import type { Action } from "./plan";
import { configure, install, type ActionHandler } from "./prepare";
import { rebuild, resize, restart } from "./restart";
import { bootstrap, markAsMember, start } from "./start";
import { runFullRepair, runCleanup, remove, repair, tidy, upgrade } from "./nodetoolJobs";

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
  await markAsMember(cluster, member);
};

/** The function that performs each kind of plan step, keyed by action name. */
export const handlers: Record<Action, ActionHandler> = {
  install,
  mount: mountDataVolume,
  configure,
  bootstrap,
  secure,
  start,
  clean: (cluster, member) => moveOldDataAside(cluster, member, dataPath, [cleanupMarkerFile]),
  repair,
  join,
  remove,
  tidy,
  restart,
  resize,
  rebuild,
  leave,
  hold,
  upgrade,
  verify,
};
