/** A member's role in a sharded cluster. */
export type Role = "config" | "shard" | "router";

/**
 * Returns a member's group, which is its name without the final number. Members have names such as `orders-config-1`,
 * `orders-router-1` and `orders-2-1` (the first member of shard 2). The config servers form one replica set, and so
 * does each shard. A replica set is named after its group, here `orders-config` and `orders-2`.
 */
export const groupOf = (member: string): string => member.replace(/-\d+$/, "");

const suffixRoles: Role[] = ["config", "router"];

export const roleOf = (member: string): Role =>
  suffixRoles.find((role) => groupOf(member).endsWith(`-${role}`)) ?? "shard";

/** Returns whether a member has a data volume. Routers store no data, so they have none. */
export const hasVolume = (member: string): boolean => roleOf(member) !== "router";
