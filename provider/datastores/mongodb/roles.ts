/** A member's role in a sharded cluster. */
export type Role = "config" | "shard" | "router";

/**
 * Returns the name of a member's group: its shard, the config servers or the routers. That is the member's name without
 * the final number, so `orders-config-1` gives `orders-config`, and `orders-2-1` gives `orders-2` (shard 2). For config
 * servers and shards, the group name is also the replica set name.
 */
export const memberGroupNameOf = (member: string): string => member.replace(/-\d+$/, "");

const suffixRoles: Role[] = ["config", "router"];

export const roleOf = (member: string): Role =>
  suffixRoles.find((role) => memberGroupNameOf(member).endsWith(`-${role}`)) ?? "shard";

/** Returns whether a member has a data volume. Routers store no data, so they have none. */
export const memberHasDataVolume = (member: string): boolean => roleOf(member) !== "router";
