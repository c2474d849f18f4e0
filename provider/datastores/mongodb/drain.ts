import { Refused } from "../../errors";
import { waitUntil, type ProgressCounters } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { measureVolumeIo } from "../../guest/traffic";
import { writeVolumeMarker } from "../../guest/volume";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import { memberNamesOf } from "../../planning/spec";
import type { MongoDbContext } from "./configuration";
import { findRunningRouter, noProgressTimeoutSeconds } from "./healthChecks";
import type { ActionHandler } from "./prepare";
import { memberGroupNameOf, roleOf } from "./roles";
import { pollLongRunningCommand, listShards } from "./sharding";
import { runReadCommands, runCommandAllowingFailure, requireCommandSuccess, type CommandReply } from "./mongosh";

/** The reply to `removeShard`. */
interface RemoveShardReply extends CommandReply {
  state: string;
  remaining?: { chunks: number };
  /** The databases whose unsharded collections are stored on the shard. */
  dbsToMove?: string[];
  /** The unsharded collections on the shard, including any that users moved there. Reported since MongoDB 8.0. */
  collectionsToMove?: string[];
}

/**
 * Moves a shard's data to the other shards, then removes the shard from the cluster. If `pulumi up` is interrupted, the
 * balancer continues to move chunks on its own.
 */
export const drainShard: ActionHandler = handlerThatRunsOncePerStep(
  async (cluster, members, { argument: shard = "" }) => {
    const router = await findRunningRouter(cluster);
    await refuseJumboChunks(router, shard);
    for (const member of members)
      await writeVolumeMarker(await cluster.guest(member.name), cluster.spec.owner, member, {
        hasHadData: true,
        left: true,
      });
    const sourceMember = await cluster.guest(members[0]!.name);
    const chunks = { most: 0, left: 0 };
    const progress = async (): Promise<ProgressCounters> => ({
      "chunks moved": chunks.most - chunks.left,
      ...(await measureVolumeIo(sourceMember)),
    });
    const waitOptions = { seconds: noProgressTimeoutSeconds, every: 5000, log: router.log, progress };
    await waitUntil(`the data of ${shard} to move`, waitOptions, async () => {
      const command = { removeShard: shard };
      const reply = await runCommandAllowingFailure<RemoveShardReply>(router, command);
      if (reply.codeName === "ShardNotFound" || requireCommandSuccess(router, command, reply).state === "completed")
        return true;
      if (!reply.remaining) return "the balancer is starting to drain the shard";
      chunks.left = reply.remaining.chunks;
      chunks.most = Math.max(chunks.most, chunks.left);
      if (chunks.left === 0) return moveUnshardedData(cluster, router, reply);
      await refuseJumboChunks(router, shard);
      return `${chunks.left} chunks remain`;
    });
  },
);

/** Throws if a shard has jumbo chunks. The balancer cannot move them, so the shard would never finish draining. */
async function refuseJumboChunks(router: Guest, shard: string): Promise<void> {
  const command = { count: "chunks", $db: "config", query: { shard, jumbo: true } };
  const { n } = requireCommandSuccess(
    router,
    command,
    (await runReadCommands<[CommandReply & { n: number }]>(router, command))[0],
  );
  if (n === 0) return;
  throw new Refused(
    "cannot remove a shard that has chunks too large for the balancer to move",
    `${shard} has ${n} jumbo chunks`,
    "on a router, find the jumbo chunks in config.chunks. Split them with `sh.splitAt`, or move each one with `moveRange` and `forceJumbo: true`. Then run `pulumi up` again",
  );
}

/**
 * Moves one database or unsharded collection off a shard that is being removed, and returns a progress message. The
 * balancer does not move unsharded data. Databases are moved first, because their collections move with them.
 */
async function moveUnshardedData(cluster: MongoDbContext, router: Guest, removal: RemoveShardReply): Promise<string> {
  const { dbsToMove: [database] = [], collectionsToMove: [collection] = [] } = removal;
  if (database === undefined && collection === undefined) return "the shard is deleting the data that has moved";
  const to = await emptiestShard(cluster, router);
  const command = database === undefined ? { moveCollection: collection, toShard: to } : { movePrimary: database, to };
  const outcome = await pollLongRunningCommand(router, command);
  return outcome === true ? `${database ?? collection} has moved to ${to}` : outcome;
}

/** Returns the shard that holds the least data, among the shards that are not being removed. */
async function emptiestShard(cluster: MongoDbContext, router: Guest): Promise<string> {
  const shards = await listShards(router);
  const staying = memberNamesOf(cluster.spec)
    .filter((name) => roleOf(name) === "shard")
    .map(memberGroupNameOf)
    .filter((shard) => shards[shard] === "serves");
  const [{ databases = [] }] = await runReadCommands<
    [CommandReply & { databases?: { shards: Record<string, number> }[] }]
  >(router, {
    listDatabases: 1,
  });
  const bytesOn = (shard: string) => databases.reduce((sum, database) => sum + (database.shards[shard] ?? 0), 0);
  return staying.sort((a, b) => bytesOn(a) - bytesOn(b))[0]!;
}
