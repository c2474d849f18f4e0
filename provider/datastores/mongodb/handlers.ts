import { waitUntil } from "../../waiting";
import { sh } from "../../guest/shell";
import { moveOldDataAside } from "../../member/dataDirectory";
import { mountDataVolume } from "../../member/prepare";
import { withStagedSettings } from "../../member/stagedSettings";
import { updateUserPasswords } from "./accounts";
import { dataDirectoryPath, routerStopMarkerFile } from "./configuration";
import { drainShard } from "./drain";
import { waitForHealthyReplicaSet, healthCheckTimeoutSeconds } from "./healthChecks";
import { initiateReplicaSet, joinReplicaSet, markVolumeAsHoldingData } from "./join";
import { removeAndStopMember, removeLostMember } from "./leave";
import type { Action } from "./plan";
import { configureMember, installMongoDb, type ActionHandler } from "./prepare";
import { forceReplicaSetRecovery } from "./recover";
import { replicaSetMembersOf } from "./replication";
import { resetStaleMember } from "./reset";
import { rebuildMemberServer, shutDownForUpgrade, resizeMemberServer, restartMember, stagedRestart } from "./restart";
import { memberHasDataVolume } from "./roles";
import { addShard, setFeatureCompatibilityVersion, pauseBalancer, resumeBalancer } from "./sharding";
import { runReadCommands } from "./mongosh";
import { stopMembersAndKeepStopped, startMemberWithExistingData } from "./start";

/**
 * Performs the last step of a plan: waits until a member is healthy, then updates its markers.
 *
 * - A router must reach all shards. Its `routerStopMarkerFile` is then deleted.
 * - Any other member must be in a healthy replica set. The set's volumes are then marked as holding cluster data.
 */
const verify: ActionHandler = async (cluster, member, { on }) => {
  const guest = await cluster.guest(member.name);
  if (!memberHasDataVolume(member.name)) {
    await waitUntil(
      `${guest.name} to reach all shards`,
      { seconds: healthCheckTimeoutSeconds, log: guest.log },
      async () => {
        // Without the invalidation, a router caches the previous password for 30 seconds.
        const replies = await runReadCommands(
          guest,
          { invalidateUserCache: 1 },
          { listDatabases: 1, maxTimeMS: 30_000 },
        );
        return replies.find(({ ok }) => ok !== 1)?.errmsg ?? true;
      },
    );
    await guest.run(sh`rm -f ${routerStopMarkerFile}`);
    return;
  }
  const setMembers = replicaSetMembersOf(cluster, member.name).filter((name) => on.includes(name));
  // One health check covers the whole replica set, so only its first member runs it.
  if (member.name !== setMembers[0]) return;
  await waitForHealthyReplicaSet(cluster, member.name);
  for (const each of cluster.spec.members.filter(({ name }) => setMembers.includes(name)))
    await markVolumeAsHoldingData(cluster, each);
};

/** Maps each action in a plan, such as `install` or `restart`, to the function that performs it. */
export const handlersByAction: Record<Action, ActionHandler> = {
  install: installMongoDb,
  mount: mountDataVolume,
  configure: configureMember,
  start: startMemberWithExistingData,
  secure: updateUserPasswords,
  clean: (cluster, member) => moveOldDataAside(cluster, member, dataDirectoryPath),
  bootstrap: initiateReplicaSet,
  initiate: initiateReplicaSet,
  recover: forceReplicaSetRecovery,
  remove: removeLostMember,
  reset: resetStaleMember,
  join: joinReplicaSet,
  add: addShard,
  pause: pauseBalancer,
  restart: withStagedSettings(restartMember, stagedRestart),
  resize: withStagedSettings(resizeMemberServer, stagedRestart),
  rebuild: rebuildMemberServer,
  shutdown: shutDownForUpgrade,
  resume: resumeBalancer,
  drain: drainShard,
  leave: removeAndStopMember,
  commit: setFeatureCompatibilityVersion,
  hold: stopMembersAndKeepStopped,
  verify,
};
