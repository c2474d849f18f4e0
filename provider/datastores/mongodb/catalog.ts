import { find, type Command, type Found } from "./shell";
import type { Sharding } from "./status";

/** A document of `config.shards`. */
export interface ShardEntry {
  _id: string;
  draining?: boolean;
}

/** The document in the database `admin` which says that a run has stopped the balancer, and is to start it again. */
export const pauseNote = { collection: "datastores", document: { _id: "balancer paused" } };

/** What a config server is asked about the whole cluster. */
export const aboutCluster: Command[] = [
  find("config.shards"),
  find("config.settings", { _id: "balancer" }),
  find(`admin.${pauseNote.collection}`, pauseNote.document),
];

export type Catalog = [Found<ShardEntry>, Found<{ stopped?: boolean; mode?: string }>, Found<object>];

export const shardsIn = ({ cursor }: Found<ShardEntry>): Sharding["shards"] =>
  Object.fromEntries(cursor!.firstBatch.map(({ _id, draining }) => [_id, draining ? "drains" : "serves"]));

/** What the replies to `aboutCluster` say. Throws if one is missing: no answer does not mean that there is no shard. */
export function shardingIn(replies: Catalog): Sharding {
  const failed = replies.find(({ cursor }) => !cursor);
  if (failed) throw new Error(`it does not say which shards there are: ${failed.errmsg}`);
  const [shards, settings, notes] = replies;
  const isOff = settings.cursor!.firstBatch.some(({ stopped, mode }) => stopped === true || mode === "off");
  const unpaused = isOff ? "off" : "on";
  return { shards: shardsIn(shards), balancer: notes.cursor!.firstBatch.length > 0 ? "paused" : unpaused };
}
