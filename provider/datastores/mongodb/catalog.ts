import { buildFindCommand, type Command, type CursorReply } from "./mongosh";
import type { ShardingState } from "./status";

/** A document in the `config.shards` collection. */
export interface ShardEntry {
  _id: string;
  draining?: boolean;
}

/**
 * The document that the provider stores in the `admin` database while it has the balancer paused. If `pulumi up` is
 * interrupted, this document tells the next run to resume the balancer.
 */
export const balancerPauseMarker = { collection: "datastores", document: { _id: "balancer paused" } };

/** The queries that read the shard list and the balancer state from a config server. */
export const shardingStateQueries: Command[] = [
  buildFindCommand("config.shards"),
  buildFindCommand("config.settings", { _id: "balancer" }),
  buildFindCommand(`admin.${balancerPauseMarker.collection}`, balancerPauseMarker.document),
];

export type ShardingStateReplies = [
  CursorReply<ShardEntry>,
  CursorReply<{ stopped?: boolean; mode?: string }>,
  CursorReply<object>,
];

export const parseShards = ({ cursor }: CursorReply<ShardEntry>): ShardingState["shards"] =>
  Object.fromEntries(cursor!.firstBatch.map(({ _id, draining }) => [_id, draining ? "drains" : "serves"]));

/**
 * Parses a config server's replies into the list of shards and the balancer state. Throws if a query failed, so that a
 * failure is not mistaken for a cluster without shards.
 */
export function parseShardingState(replies: ShardingStateReplies): ShardingState {
  const failed = replies.find(({ cursor }) => !cursor);
  if (failed) throw new Error(`cannot read the list of shards from the config server: ${failed.errmsg}`);
  const [shards, settings, pauseMarkers] = replies;
  const isOff = settings.cursor!.firstBatch.some(({ stopped, mode }) => stopped === true || mode === "off");
  const stateIfNotPaused = isOff ? "off" : "on";
  return {
    shards: parseShards(shards),
    balancer: pauseMarkers.cursor!.firstBatch.length > 0 ? "paused" : stateIfNotPaused,
  };
}
