import { Refused } from "../../errors";
import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { writeVolumeMarker } from "../../guest/volume";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import type { MongoDbContext } from "./configuration";
import { chooseDrainTargets, refuseUnmovableChunks, refuseWriteOutage, type DrainTargets } from "./drainChecks";
import { findRunningRouter, noProgressTimeoutSeconds, waitForPrimary } from "./healthChecks";
import { runCommandAllowingFailure, requireCommandSuccess, type CommandReply } from "./mongosh";
import { databaseOf } from "./placement";
import type { ActionHandler } from "./prepare";
import { createDrainMeter } from "./progress";
import {
  countDdlCoordinators,
  listChunkedCollections,
  listPrimaryDatabases,
  listUnshardedCollections,
} from "./shardContents";
import { pollLongRunningCommand, listShards } from "./sharding";

/** The reply to `removeShard`. */
interface RemoveShardReply extends CommandReply {
  state: string;
  /** The unsharded collections on the shard, including any that users moved there. Reported since MongoDB 8.0. */
  collectionsToMove?: string[];
}

/** The state of one drain. */
interface Drain extends DrainTargets {
  cluster: MongoDbContext;
  router: Guest;
  shard: string;
  members: Member[];
  /** The collections that `moveCollection` does not support, each with the server's reason. */
  unsupported: Map<string, string>;
  /** The number of collections and databases that this run has moved. */
  moved: number;
  /** The `movePrimary` that is in progress. */
  copying?: { to: string; namespaces: string[] };
}

/**
 * Moves a shard's data to the other shards, then removes the shard from the cluster. If `pulumi up` is interrupted, the
 * balancer continues to move chunks on its own.
 */
export const drainShard: ActionHandler = handlerThatRunsOncePerStep(
  async (cluster, members, { argument: shard = "" }) => {
    const router = await findRunningRouter(cluster);
    const state = (await listShards(router))[shard];
    // The members must be able to restart for as long as the cluster needs them.
    await markMembers({ cluster, members }, state === undefined);
    if (state === undefined) return;
    refuseUnmovableChunks(shard, await listChunkedCollections(router, shard));
    const targets = await chooseDrainTargets(cluster, router, await primaryOf({ cluster, members }));
    const drain: Drain = { ...targets, cluster, router, shard, members, unsupported: new Map(), moved: 0 };
    if (state === "serves") await requestRemoval(drain);
    const measure = createDrainMeter({
      router,
      donors: await Promise.all(members.map(({ name }) => cluster.guest(name))),
      recipient: () => findRecipient(drain),
    });
    const progress = async () => ({ ...(await measure()), "collections and databases moved": drain.moved });
    const waitOptions = { seconds: noProgressTimeoutSeconds, every: 2000, log: router.log, progress };
    await waitUntil(`the data of ${shard} to move`, waitOptions, () => advance(drain));
  },
);

const primaryOf = async ({ cluster, members }: Pick<Drain, "cluster" | "members">): Promise<Guest> =>
  (await waitForPrimary(cluster, members[0]!.name)).guest;

async function findRecipient({ cluster, copying }: Drain): Promise<{ guest: Guest; namespaces: string[] } | undefined> {
  const member = cluster.spec.members.find(({ name }) => copying !== undefined && name.startsWith(`${copying.to}-`));
  return member && { guest: (await waitForPrimary(cluster, member.name)).guest, namespaces: copying!.namespaces };
}

/** Records on the members' volumes whether their shard is removed. A member with that mark does not start at boot. */
async function markMembers({ cluster, members }: Pick<Drain, "cluster" | "members">, left: boolean): Promise<void> {
  for (const member of members)
    await writeVolumeMarker(await cluster.guest(member.name), cluster.spec.owner, member, { hasHadData: true, left });
}

/** Sends `removeShard`, which starts a drain, reports on it, and completes it once the shard is empty. */
async function requestRemoval({ router, shard }: Drain): Promise<RemoveShardReply> {
  const command = { removeShard: shard };
  const reply = await runCommandAllowingFailure<RemoveShardReply>(router, command);
  if (reply.codeName === "ZoneStillInUse")
    throw new Refused(
      "cannot remove the last shard of a zone that is in use",
      reply.errmsg!,
      "on a router, add another shard to the zone with `sh.addShardToZone`, or remove the zone's ranges with `sh.removeRangeFromZone`. Then run `pulumi up` again",
    );
  return reply.codeName === "ShardNotFound"
    ? { ok: 1, state: "completed" }
    : requireCommandSuccess(router, command, reply);
}

/** Takes the next action of a drain. Returns true once the shard is removed, and otherwise a progress message. */
async function advance(drain: Drain): Promise<true | string> {
  const { router, shard } = drain;
  const collections = await listChunkedCollections(router, shard);
  refuseUnmovableChunks(shard, collections);
  const chunks = collections.reduce((sum, each) => sum + (each.unsplittable ? 0 : each.chunks), 0);
  if (chunks > 0) return `${chunks} chunks remain; the balancer moves them within its active window, if one is set`;
  const [database] = await listPrimaryDatabases(router, shard);
  if (database === undefined && collections.length === 0) return completeRemoval(drain);
  const { state, collectionsToMove = [] } = await requestRemoval(drain);
  // A client has dropped the last data just now.
  if (state === "completed") return completeRemoval(drain);
  const collection = collectionsToMove.find((name) => drain.movesCollections && !drain.unsupported.has(name));
  if (collection !== undefined) return moveCollection(drain, collection);
  if (database !== undefined) return moveDatabase(drain, database);
  return `these collections remain: ${collections.map(({ _id }) => _id).join(", ")}`;
}

/** The error codes with which `moveCollection` rejects a kind of collection. */
const unsupportedCodes = ["IllegalOperation", "NotImplemented", "InvalidNamespace", "CommandNotSupportedOnView"];

/** Moves an unsharded collection while clients keep writing to it. */
async function moveCollection(drain: Drain, collection: string): Promise<string> {
  const toShard = drain.shardFor(databaseOf(collection));
  try {
    const outcome = await pollLongRunningCommand(drain.router, { moveCollection: collection, toShard });
    if (outcome !== true) return outcome;
  } catch (error) {
    const { codeName = "", errmsg = "" } = ((error as Error).cause ?? {}) as Partial<CommandReply>;
    if (codeName === "NamespaceNotFound") return `${collection} was dropped`;
    if (!unsupportedCodes.includes(codeName)) throw error;
    drain.unsupported.set(collection, errmsg);
    return `${collection} can move only with its database`;
  }
  drain.moved++;
  return `${collection} has moved to ${toShard}`;
}

/**
 * Gives a database another primary shard. Writes to the unsharded collections that are still on this shard fail until
 * all of them are copied.
 */
async function moveDatabase(drain: Drain, database: string): Promise<string> {
  const { cluster, router, movesCollections, unsupported } = drain;
  const to = drain.shardFor(database);
  const remaining = await listUnshardedCollections(router, await primaryOf(drain), [database]);
  const [reason] = unsupported.values();
  if (movesCollections && reason === undefined && remaining.length > 0)
    return `${remaining[0]!.namespace} is still there`;
  refuseWriteOutage(
    cluster,
    remaining,
    reason ? `moveCollection reports: ${reason}` : "only movePrimary can move them",
  );
  drain.copying = { to, namespaces: remaining.map(({ namespace }) => namespace) };
  const outcome = await pollLongRunningCommand(router, { movePrimary: database, to });
  if (outcome !== true) return outcome;
  drain.copying = undefined;
  drain.moved++;
  return `${database} has moved to ${to}`;
}

/**
 * Removes a shard that has no data left. The members are marked first: without the mark, the next run would take a
 * removed shard for a new one.
 */
async function completeRemoval(drain: Drain): Promise<true | string> {
  // MongoDB 7.0 removes a shard that is still finishing a `movePrimary`. Stopping it would block that database forever.
  const coordinators = await countDdlCoordinators(await primaryOf(drain));
  if (coordinators > 0) return `the shard is still finishing ${coordinators} DDL operations`;
  await markMembers(drain, true);
  if ((await requestRemoval(drain)).state === "completed") return true;
  await markMembers(drain, false);
  return "the shard is deleting the data that has moved";
}
