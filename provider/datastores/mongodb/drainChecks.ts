import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { measureDiskUsage } from "../../member/dataDirectory";
import { memberNamesOf } from "../../planning/spec";
import { dataDirectoryPath, type MongoDbContext } from "./configuration";
import { queryServerState } from "./observe";
import { assignDatabasesToShards, type UnshardedCollection } from "./placement";
import { memberGroupNameOf, roleOf } from "./roles";
import { listDatabaseSizes, listUnshardedCollections, type ChunkedCollection } from "./shardContents";
import { listShards } from "./sharding";

const listSome = (names: string[]): string =>
  names.length > 5 ? `${names.slice(0, 5).join(", ")} and ${names.length - 5} more` : names.join(", ");

/** Throws if a shard has chunks that the balancer will not move, so that the shard would never finish draining. */
export function refuseUnmovableChunks(shard: string, collections: ChunkedCollection[]): void {
  const sharded = collections.filter(({ unsplittable }) => !unsplittable);
  const jumbo = sharded.filter((each) => each.jumbo > 0).map(({ _id }) => _id);
  if (jumbo.length > 0)
    throw new Refused(
      "cannot remove a shard that has chunks too large for the balancer to move",
      `${shard} has jumbo chunks of ${listSome(jumbo)}`,
      "on a router, find the jumbo chunks in config.chunks. Split them with `sh.splitAt`, or move each one with `moveRange` and `forceJumbo: true`. Then run `pulumi up` again",
    );
  const pinned = sharded.filter(({ noBalance, permitMigrations }) => noBalance === true || permitMigrations === false);
  if (pinned.length === 0) return;
  const command = pinned[0]!.noBalance ? "sh.enableBalancing" : "sh.enableMigrations";
  throw new Refused(
    "cannot remove a shard that has chunks of a collection whose balancing is disabled",
    `${shard} has chunks of ${listSome(pinned.map(({ _id }) => _id))}`,
    `run \`${command}(${JSON.stringify(pinned[0]!._id)})\` on a router, and the same for any other collection named here. Then run \`pulumi up\` again`,
  );
}

/** Throws unless the user accepts that writes to these collections fail while `movePrimary` copies them. */
export function refuseWriteOutage({ spec }: MongoDbContext, collections: UnshardedCollection[], cause: string): void {
  if (collections.length === 0 || spec.options.shrinkMayBlockWrites) return;
  throw new Refused(
    "cannot remove a shard without failing the writes to its unsharded collections while they move",
    `the shard has ${listSome(collections.map(({ namespace }) => namespace))}, and ${cause}`,
    'to accept that outage, which also ends change streams on these collections, set allowUnsafe: ["shrink-blocks-writes"]. MongoDB 8.0 moves ordinary collections without one',
  );
}

/** Where a drain moves the unsharded data. */
export interface DrainTargets {
  /** Whether the cluster has the command `moveCollection`. */
  movesCollections: boolean;
  /** Returns the shard that receives a database. */
  shardFor(database: string): string;
}

/** Chooses the shard that receives each database. Throws if the unsharded data cannot move safely. */
export async function chooseDrainTargets(
  cluster: MongoDbContext,
  router: Guest,
  primary: Guest,
): Promise<DrainTargets> {
  const { features = "7.0" } = await queryServerState(primary);
  const movesCollections = parseInt(features, 10) >= 8;
  const databases = await listDatabaseSizes(primary);
  const unsharded = await listUnshardedCollections(
    router,
    primary,
    databases.map(({ name }) => name),
  );
  if (!movesCollections)
    refuseWriteOutage(cluster, unsharded, `MongoDB ${features} can move them only with movePrimary`);
  const free = await measureFreeSpace(cluster, router);
  const total = databases.reduce((sum, { sizeOnDisk }) => sum + sizeOnDisk, 0);
  const shardedBytes = Math.max(
    0,
    unsharded.reduce((rest, { bytes }) => rest - bytes, total),
  );
  const targets = assignDatabasesToShards({ unsharded, shardedBytes, free, movesCollections });
  const [emptiest] = Object.keys(free).sort((a, b) => free[b]! - free[a]!);
  return { movesCollections, shardFor: (database) => targets.get(database) ?? emptiest! };
}

/** Returns the free space of each remaining shard's fullest member. */
async function measureFreeSpace(cluster: MongoDbContext, router: Guest): Promise<Record<string, number>> {
  const shards = await listShards(router);
  const free: Record<string, number> = {};
  for (const name of memberNamesOf(cluster.spec)) {
    const shard = memberGroupNameOf(name);
    if (roleOf(name) !== "shard" || shards[shard] !== "serves") continue;
    const usage = await measureDiskUsage(await cluster.guest(name), dataDirectoryPath);
    free[shard] = Math.min(free[shard] ?? Infinity, usage.free);
  }
  return free;
}
