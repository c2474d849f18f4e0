import { createHash } from "node:crypto";
import type { ClusterSpec } from "../../../planning/spec";

/** The maximum length of a Galera group name, in bytes. With a longer name, no second member can ever join. */
const maxGroupNameBytes = 32;

/** Returns the Galera group name: the cluster's name if it fits, or else a prefix of it followed by a hash. */
export function galeraGroupName(cluster: string): string {
  if (Buffer.byteLength(cluster) <= maxGroupNameBytes) return cluster;
  const hash = createHash("sha256").update(cluster).digest("hex").slice(0, 8);
  return `${cluster.slice(0, maxGroupNameBytes - hash.length - 1).replace(/-$/, "")}-${hash}`;
}

/**
 * Checks whether a cluster may keep a Galera group name that exceeds 32 bytes, as earlier releases wrote it. Only a
 * single-member cluster may, because no second member can join such a group.
 */
export const mayKeepLongGaleraGroupName = ({ members, owner }: ClusterSpec<unknown>): boolean =>
  members.length === 1 && galeraGroupName(owner.cluster) !== owner.cluster;
