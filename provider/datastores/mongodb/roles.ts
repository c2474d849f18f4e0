/** A member's role in a sharded cluster, or `replica` for a member of a plain replica set. */
export type Role = "config" | "shard" | "router" | "replica";

/**
 * Returns the name of a member's group: its shard, the config servers or the routers. That is the member's name without
 * the final number, so `orders-config-1` gives `orders-config`, and `orders-2-1` gives `orders-2` (shard 2). Except for
 * the routers, the group name is also the replica set name.
 */
export const memberGroupNameOf = (member: string): string => member.replace(/-\d+$/, "");

/** The role for the last part of a group's name. The name of a shard ends with its number. */
const rolesBySuffix: Record<string, Role> = { config: "config", router: "router", rs: "replica" };

export const roleOf = (member: string): Role => rolesBySuffix[memberGroupNameOf(member).replace(/^.*-/, "")] ?? "shard";

/** Returns whether a member has a data volume. Routers store no data, so they have none. */
export const memberHasDataVolume = (member: string): boolean => roleOf(member) !== "router";
