import { createTaskTotal, type ProgressCounters } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { runReadCommands, type CommandReply, type CursorReply } from "./mongosh";
import { selfReportedLagSeconds, parseReplicationInfo, type ReplSetStatus } from "./replication";

// Disk I/O does not measure these operations, because the members replicate their clients' writes throughout.

interface ServerStatus extends CommandReply {
  wiredTiger?: { cursor: Record<string, number> };
  shardingStatistics?: { countDonorMoveChunkCommitted?: number; countDocsDeletedByRangeDeleter?: number };
}

/** An operation that `$currentOp` lists: the copy of a collection that is being moved, or an index build. */
interface Operation {
  ns: string;
  desc: string;
  documentsCopied?: number;
  progress?: { done: number };
}

const withoutZeros = (counters: ProgressCounters): ProgressCounters =>
  Object.fromEntries(Object.entries(counters).filter(([, value]) => value > 0));

/**
 * Returns a function that measures an initial sync, which copies the collections, loads their indexes, and then catches
 * up with the writes that were made meanwhile.
 */
export function createSyncMeter(guest: Guest): () => Promise<ProgressCounters> {
  let firstLag: number | undefined;
  return async () => {
    const [status, { wiredTiger }] = await runReadCommands<[ReplSetStatus, ServerStatus]>(
      guest,
      { replSetGetStatus: 1 },
      { serverStatus: 1 },
    );
    const lag = selfReportedLagSeconds(parseReplicationInfo(status, { ok: 0 }));
    firstLag ??= lag;
    return withoutZeros({
      "MiB copied": Math.floor(Number(status.initialSyncStatus?.approxTotalBytesCopied ?? 0) / 2 ** 20),
      "index keys loaded": Number(wiredTiger?.cursor["cursor bulk loaded cursor insert calls"] ?? 0),
      // A sync applies a fixed range of the oplog, so this number stops growing however busy the clients are.
      "writes applied": Number(status.initialSyncStatus?.appliedOps ?? 0),
      "s of lag recovered": lag === undefined ? 0 : firstLag! - lag,
    });
  };
}

/** The members that take part in a drain. */
interface DrainParticipants {
  router: Guest;
  /** The members of the shard that is being removed. */
  donors: Guest[];
  /** Returns the primary that receives a database right now, and the namespaces that it copies. */
  recipient(): Promise<{ guest: Guest; namespaces: string[] } | undefined>;
}

/**
 * Returns a function that measures a drain. It counts migrations rather than the chunks that remain, because the
 * balancer moves a large chunk piece by piece.
 */
export function createDrainMeter({ router, donors, recipient }: DrainParticipants): () => Promise<ProgressCounters> {
  const [migrations, deleted, copied] = [createTaskTotal(), createTaskTotal(), createTaskTotal()];
  return async () => {
    const statistics = await Promise.all(
      donors.map(async (guest) => {
        const [{ shardingStatistics = {} }] = await runReadCommands<[ServerStatus]>(guest, { serverStatus: 1 });
        return { name: guest.name, ...shardingStatistics };
      }),
    );
    return withoutZeros({
      migrations: migrations(statistics.map((each) => [each.name, each.countDonorMoveChunkCommitted ?? 0])),
      "moved documents deleted": deleted(
        statistics.map((each) => [each.name, each.countDocsDeletedByRangeDeleter ?? 0]),
      ),
      "documents copied or indexed": copied([
        ...(await readCopyOperations(router)),
        ...(await countCopies(await recipient())),
      ]),
    });
  };
}

async function readCopyOperations(router: Guest): Promise<[task: string, done: number][]> {
  const isCopying = { $or: [{ documentsCopied: { $exists: true } }, { msg: { $regex: "^Index Build" } }] };
  const [{ cursor }] = await runReadCommands<[CursorReply<Operation>]>(router, {
    aggregate: 1,
    pipeline: [{ $currentOp: { allUsers: true } }, { $match: isCopying }],
    cursor: {},
  });
  return (cursor?.firstBatch ?? []).map(({ ns, desc, documentsCopied, progress }) => [
    `${desc} ${ns}`,
    Number(documentsCopied ?? progress?.done ?? 0),
  ]);
}

/** Counts the documents that `movePrimary` has copied. Clients cannot write to these collections meanwhile. */
async function countCopies(recipient: { guest: Guest; namespaces: string[] } | undefined): Promise<[string, number][]> {
  if (!recipient?.namespaces.length) return [];
  const { guest, namespaces } = recipient;
  const commands = namespaces.map((namespace) => {
    const [$db, count] = namespace.split(/\.(.*)/s);
    return { count, $db };
  });
  const replies = await runReadCommands<(CommandReply & { n?: number })[]>(guest, ...commands);
  return namespaces.map((namespace, index) => [namespace, replies[index]?.n ?? 0]);
}
