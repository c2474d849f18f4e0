import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { oncePerStep } from "../../member/runContext";
import { seedListOf } from "./configuration";
import { waitForHealthyReplicaSet, findRunningRouter, stallTimeoutSeconds } from "./healthChecks";
import { markAsMember } from "./join";
import type { ActionHandler } from "./prepare";
import {
  runReadCommands,
  tryCommand,
  findCommand,
  majorityWriteConcern,
  requireSuccess,
  runCommand,
  type Command,
  type CursorReply,
  type Reply,
} from "./mongosh";
import { balancerPauseMarker, parseShards, type ShardEntry } from "./catalog";
import type { ShardingState } from "./status";

/** Returns the cluster's shards, as a router reports them. */
export async function listShards(router: Guest): Promise<ShardingState["shards"]> {
  const command = findCommand("config.shards");
  const [found] = await runReadCommands<[CursorReply<ShardEntry>]>(router, {
    ...command,
    readConcern: { level: "majority" },
  });
  return parseShards(requireSuccess(router, command, found));
}

/** Adds a shard to the cluster, or cancels its removal. */
export const addShard: ActionHandler = oncePerStep(async (cluster, members, { argument: shard = "" }) => {
  await waitForHealthyReplicaSet(cluster, members[0]!.name);
  const router = await findRunningRouter(cluster);
  await setMajorityDefaults(router);
  const state = (await listShards(router))[shard];
  // Before 8.3, MongoDB has no command that cancels a shard removal.
  const cancelDraining = { q: { _id: shard }, u: { $unset: { draining: "" } } };
  if (state === "drains")
    await runCommand(router, { update: "shards", $db: "config", updates: [cancelDraining], ...majorityWriteConcern });
  if (state === undefined) await runCommand(router, { addShard: seedListOf(members), name: shard });
  for (const member of members) await markAsMember(cluster, member);
});

/** Sets the default read and write concerns to majority, unless a user has already set a default write concern. */
async function setMajorityDefaults(router: Guest): Promise<void> {
  const query = { getDefaultRWConcern: 1 };
  const [current] = await runReadCommands<[Reply & { defaultWriteConcernSource?: string }]>(router, query);
  if (requireSuccess(router, query, current).defaultWriteConcernSource !== "implicit") return;
  const concerns = { defaultReadConcern: { level: "majority" }, defaultWriteConcern: { w: "majority" } };
  await runCommand(router, { setDefaultRWConcern: 1, ...concerns, ...majorityWriteConcern });
}

/** The error codes which mean that a long command is still running on the server. */
const inProgressCodes = ["MaxTimeMSExpired", "ConflictingOperationInProgress", "LockBusy"];

/**
 * Sends a long-running command to a router, and waits up to a minute for it. Returns true if the command has finished.
 * Otherwise returns a progress message, and the caller should send the command again.
 */
export async function pollLongCommand(router: Guest, command: Command): Promise<true | string> {
  const reply = await tryCommand(router, { ...command, maxTimeMS: 60_000 });
  if (inProgressCodes.includes(reply.codeName ?? "")) return `${Object.entries(command)[0]!.join(" ")} is in progress`;
  requireSuccess(router, command, reply);
  return true;
}

const runToCompletion = (router: Guest, goal: string, command: Command): Promise<void> =>
  eventually(goal, { seconds: stallTimeoutSeconds, every: 2000, log: router.log }, () =>
    pollLongCommand(router, command),
  );

/**
 * Stops the balancer. First stores a document which records that the provider paused it. If this run is interrupted,
 * the next run resumes the balancer only if it finds that document.
 */
export const pauseBalancer: ActionHandler = async (cluster, { name }) => {
  const router = await cluster.guest(name);
  const updates = [{ q: balancerPauseMarker.document, u: balancerPauseMarker.document, upsert: true }];
  await runCommand(router, { update: balancerPauseMarker.collection, updates, ...majorityWriteConcern });
  await runToCompletion(router, "the balancer to finish its migrations", { balancerStop: 1 });
};

export const resumeBalancer: ActionHandler = async (cluster, { name }) => {
  const router = await cluster.guest(name);
  await runCommand(router, { balancerStart: 1 });
  await runCommand(router, {
    delete: balancerPauseMarker.collection,
    deletes: [{ q: balancerPauseMarker.document, limit: 1 }],
    ...majorityWriteConcern,
  });
};

/** Raises the feature compatibility version. Afterwards, the previous major version cannot open the data. */
export const commitFeatureVersion: ActionHandler = async (cluster, { name }, { argument: version }) =>
  runToCompletion(await cluster.guest(name), `the feature compatibility version to become ${version}`, {
    setFeatureCompatibilityVersion: version,
    confirm: true,
  });
