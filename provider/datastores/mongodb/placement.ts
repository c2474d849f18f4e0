import { Refused } from "../../errors";

/** An unsharded collection on a shard that is being removed. `bytes` is the size of its files, indexes included. */
export interface UnshardedCollection {
  namespace: string;
  bytes: number;
}

/** The data that a drain must move, and the shards that can receive it. */
export interface DrainLoad {
  unsharded: UnshardedCollection[];
  /** The size of the sharded data, which the balancer spreads evenly. */
  shardedBytes: number;
  /** The free space of each remaining shard's fullest member. */
  free: Record<string, number>;
  /** Set if collections move one by one, which needs twice a collection's size while it lasts. */
  movesCollections: boolean;
}

export const databaseOf = (namespace: string): string => namespace.split(".")[0]!;

export const formatGib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/**
 * Chooses a shard for each database. A database's unsharded collections stay together, so the largest database goes
 * first, to the shard with the most free space. Throws `Refused` if one does not fit.
 */
export function assignDatabasesToShards({
  unsharded,
  shardedBytes,
  free,
  movesCollections,
}: DrainLoad): Map<string, string> {
  const share = shardedBytes / Object.keys(free).length;
  const room = Object.entries(free).map(([shard, bytes]) => ({ shard, bytes: bytes - share }));
  const databases = [...new Set(unsharded.map(({ namespace }) => databaseOf(namespace)))].map((name) => {
    const sizes = unsharded.filter(({ namespace }) => databaseOf(namespace) === name).map(({ bytes }) => bytes);
    return { name, bytes: sizes.reduce((sum, bytes) => sum + bytes, 0), largest: Math.max(...sizes) };
  });
  const targets = new Map<string, string>();
  for (const { name, bytes, largest } of databases.sort((a, b) => b.bytes - a.bytes)) {
    const target = room.reduce((best, each) => (each.bytes > best.bytes ? each : best));
    const needed = bytes + (movesCollections ? largest : 0);
    if (needed > target.bytes)
      throw new Refused(
        "cannot remove a shard unless each of its databases fits on one of the remaining shards",
        `the unsharded collections of ${name} need ${formatGib(needed)} while they move, and ${target.shard} would have the most free space, ${formatGib(Math.max(target.bytes, 0))}`,
        "increase `volume.size` first, in a separate `pulumi up`. Alternatively, keep more shards, or shard the largest collections",
      );
    target.bytes -= bytes;
    targets.set(name, target.shard);
  }
  return targets;
}
