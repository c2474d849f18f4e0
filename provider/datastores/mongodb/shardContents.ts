import type { Guest } from "../../guest/guest";
import { buildFindCommand, readOrThrow, runReadCommands, type CommandReply, type CursorReply } from "./mongosh";
import type { UnshardedCollection } from "./placement";
import { memberGroupNameOf } from "./roles";

/** A collection of which a shard has chunks. */
export interface ChunkedCollection {
  _id: string;
  chunks: number;
  jumbo: number;
  /** Set on an unsharded collection that was once moved. It has one chunk, which the balancer leaves alone. */
  unsplittable?: boolean;
  /** Set by `sh.disableBalancing`. */
  noBalance?: boolean;
  /** False after `sh.disableMigrations`. */
  permitMigrations?: boolean;
}

const allDocuments = { cursor: { batchSize: 1_000_000 } };

/** Returns the collections of which a shard has chunks. */
export async function listChunkedCollections(router: Guest, shard: string): Promise<ChunkedCollection[]> {
  const flags = {
    unsplittable: "$of.unsplittable",
    noBalance: "$of.noBalance",
    permitMigrations: "$of.permitMigrations",
  };
  const { cursor } = await readOrThrow<CursorReply<ChunkedCollection>>(router, {
    aggregate: "chunks",
    $db: "config",
    pipeline: [
      { $match: { shard } },
      { $group: { _id: "$uuid", chunks: { $sum: 1 }, jumbo: { $sum: { $cond: ["$jumbo", 1, 0] } } } },
      { $lookup: { from: "collections", localField: "_id", foreignField: "uuid", as: "of" } },
      { $unwind: "$of" },
      { $project: { _id: "$of._id", chunks: 1, jumbo: 1, ...flags } },
    ],
    ...allDocuments,
  });
  return cursor!.firstBatch;
}

/** Returns the databases whose primary shard this is. */
export async function listPrimaryDatabases(router: Guest, shard: string): Promise<string[]> {
  const command = buildFindCommand("config.databases", { primary: shard });
  return (await readOrThrow<CursorReply<{ _id: string }>>(router, command)).cursor!.firstBatch.map(({ _id }) => _id);
}

/** Returns the size of the files of each database on a shard. `member` is one of its members. */
export async function listDatabaseSizes(member: Guest): Promise<{ name: string; sizeOnDisk: number }[]> {
  const { databases } = await readOrThrow<CommandReply & { databases: { name: string; sizeOnDisk: number }[] }>(
    member,
    {
      listDatabases: 1,
    },
  );
  return databases.filter(({ name }) => !["admin", "config", "local"].includes(name));
}

/** The number of collections whose sizes are read with one request, which must be answered within a minute. */
const collectionsPerRequest = 200;

/**
 * Returns the users' unsharded collections in these databases whose data are on a shard. `primary` is the shard's
 * primary member. A database's primary shard also lists the collections that are elsewhere, as empty ones.
 */
export async function listUnshardedCollections(
  router: Guest,
  primary: Guest,
  databases: string[],
): Promise<UnshardedCollection[]> {
  const { cursor } = await readOrThrow<CursorReply<{ _id: string }>>(router, {
    aggregate: "collections",
    $db: "config",
    pipeline: [{ $project: { _id: 1 } }],
    ...allDocuments,
  });
  const shardedOrElsewhere = new Set(cursor!.firstBatch.map(({ _id }) => _id));
  for (const { _id, unsplittable } of await listChunkedCollections(router, memberGroupNameOf(primary.name)))
    if (unsplittable) shardedOrElsewhere.delete(_id);
  const collections: UnshardedCollection[] = [];
  for (const $db of databases) {
    const command = { listCollections: 1, $db, nameOnly: true, filter: { type: "collection" } };
    const names = (await readOrThrow<CursorReply<{ name: string }>>(primary, command))
      .cursor!.firstBatch.map(({ name }) => name)
      .filter((name) => !shardedOrElsewhere.has(`${$db}.${name}`) && !/^system\.(?!buckets\.)/.test(name));
    for (let first = 0; first < names.length; first += collectionsPerRequest) {
      const batch = names.slice(first, first + collectionsPerRequest);
      const replies = await runReadCommands<(CommandReply & { totalSize?: number })[]>(
        primary,
        ...batch.map((collStats) => ({ collStats, $db })),
      );
      collections.push(
        ...batch.map((name, index) => ({ namespace: `${$db}.${name}`, bytes: replies[index]?.totalSize ?? 0 })),
      );
    }
  }
  return collections;
}

/** Counts the DDL operations, such as a `movePrimary`, that a shard coordinates. */
export const countDdlCoordinators = async (primary: Guest): Promise<number> =>
  (
    await readOrThrow<CommandReply & { n: number }>(primary, {
      count: "system.sharding_ddl_coordinators",
      $db: "config",
    })
  ).n;
