import { eventually } from "../../eventually";
import { sh } from "../../guest/shell";
import { moveOldDataAside } from "../../member/dataDirectory";
import { mountDataVolume } from "../../member/prepare";
import { secure } from "./accounts";
import { dataPath, routerHoldFile } from "./configuration";
import { drain } from "./drain";
import { waitForHealthyReplicaSet, gateTimeoutSeconds } from "./healthChecks";
import { initiate, join, markAsMember } from "./join";
import { leave, remove } from "./leave";
import type { Action } from "./plan";
import { configure, install, type ActionHandler } from "./prepare";
import { recover } from "./recover";
import { replicaSetMembersOf } from "./replication";
import { rebuild, resize, restart } from "./restart";
import { hasVolume } from "./roles";
import { addShard, commitFeatureVersion, pauseBalancer, resumeBalancer } from "./sharding";
import { runReadCommands } from "./mongosh";
import { stopAndHold, start } from "./start";

/**
 * Checks a member at the end of a plan.
 *
 * - For a router, waits until it reaches all shards. Then deletes the file that keeps the router stopped.
 * - For other members, waits until the replica set is healthy. Then records on each volume that it holds cluster data.
 */
const verify: ActionHandler = async (cluster, member, { on }) => {
  const guest = await cluster.guest(member.name);
  if (!hasVolume(member.name)) {
    await eventually(`${guest.name} to reach all shards`, { seconds: gateTimeoutSeconds, log: guest.log }, async () => {
      // Without the invalidation, a router caches the previous password for 30 seconds.
      const replies = await runReadCommands(guest, { invalidateUserCache: 1 }, { listDatabases: 1, maxTimeMS: 30_000 });
      return replies.find(({ ok }) => ok !== 1)?.errmsg ?? true;
    });
    await guest.run(sh`rm -f ${routerHoldFile}`);
    return;
  }
  const setMembers = replicaSetMembersOf(cluster, member.name).filter((name) => on.includes(name));
  // One health check covers the whole replica set, so only its first member runs it.
  if (member.name !== setMembers[0]) return;
  await waitForHealthyReplicaSet(cluster, member.name);
  for (const each of cluster.spec.members.filter(({ name }) => setMembers.includes(name)))
    await markAsMember(cluster, each);
};

/** Maps each action in a plan, such as `install` or `restart`, to the function that performs it. */
export const handlers: Record<Action, ActionHandler> = {
  install,
  mount: mountDataVolume,
  configure,
  start,
  secure,
  clean: (cluster, member) => moveOldDataAside(cluster, member, dataPath),
  bootstrap: initiate,
  initiate,
  recover,
  remove,
  join,
  add: addShard,
  pause: pauseBalancer,
  restart,
  resize,
  rebuild,
  resume: resumeBalancer,
  drain,
  leave,
  commit: commitFeatureVersion,
  hold: stopAndHold,
  verify,
};
