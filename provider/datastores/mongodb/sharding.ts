import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import { setMajorityDefaults } from "./concerns";
import { seedListOf } from "./configuration";
import { waitForHealthyReplicaSet, findRunningRouter, noProgressTimeoutSeconds, waitForPrimary } from "./healthChecks";
import { markVolumeAsHoldingData } from "./join";
import type { ActionHandler } from "./prepare";
import {
  runReadCommands,
  runCommandAllowingFailure,
  buildFindCommand,
  majorityWriteConcern,
  requireCommandSuccess,
  runCommand,
  type Command,
  type CursorReply,
} from "./mongosh";
import { balancerPauseMarker, parseShards, type ShardEntry } from "./catalog";
import { memberHasDataVolume } from "./roles";
import type { ShardingState } from "./status";

/** Returns the cluster's shards, as a router reports them. */
export async function listShards(router: Guest): Promise<ShardingState["shards"]> {
  const command = buildFindCommand("config.shards");
  const [found] = await runReadCommands<[CursorReply<ShardEntry>]>(router, {
    ...command,
    readConcern: { level: "majority" },
  });
  return parseShards(requireCommandSuccess(router, command, found));
}

/** Adds a shard to the cluster, or cancels its removal. */
export const addShard: ActionHandler = handlerThatRunsOncePerStep(
  async (cluster, members, { argument: shard = "" }) => {
    await waitForHealthyReplicaSet(cluster, members[0]!.name);
    const router = await findRunningRouter(cluster);
    await setMajorityDefaults(router);
    const state = (await listShards(router))[shard];
    // Before 8.3, MongoDB has no command that cancels a shard removal.
    const cancelDraining = { q: { _id: shard }, u: { $unset: { draining: "" } } };
    if (state === "drains")
      await runCommand(router, { update: "shards", $db: "config", updates: [cancelDraining], ...majorityWriteConcern });
    if (state === undefined) await runCommand(router, { addShard: seedListOf(members), name: shard });
    for (const member of members) await markVolumeAsHoldingData(cluster, member);
  },
);

/** The error codes which mean that a long command is still running on the server. */
const inProgressCodes = [
  "MaxTimeMSExpired",
  "ConflictingOperationInProgress",
  "LockBusy",
  "ReshardCollectionInProgress",
];

/**
 * Sends a long-running command to a router, and waits up to a minute for it. Returns true if the command has finished.
 * Otherwise returns a progress message, and the caller should send the command again.
 */
export async function pollLongRunningCommand(router: Guest, command: Command): Promise<true | string> {
  const reply = await runCommandAllowingFailure(router, { ...command, maxTimeMS: 60_000 });
  if (inProgressCodes.includes(reply.codeName ?? "")) return `${Object.entries(command)[0]!.join(" ")} is in progress`;
  requireCommandSuccess(router, command, reply);
  return true;
}

const runToCompletion = (router: Guest, goal: string, command: Command): Promise<void> =>
  waitUntil(goal, { seconds: noProgressTimeoutSeconds, every: 2000, log: router.log }, () =>
    pollLongRunningCommand(router, command),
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
export const setFeatureCompatibilityVersion: ActionHandler = async (cluster, { name }, { argument: version }) => {
  const guest = memberHasDataVolume(name) ? (await waitForPrimary(cluster, name)).guest : await cluster.guest(name);
  await runToCompletion(guest, `the feature compatibility version to become ${version}`, {
    setFeatureCompatibilityVersion: version,
    confirm: true,
  });
};
