import { createHash } from "node:crypto";
import type { ClusterSpec } from "../../../planning/spec";

/** Bytes that Galera keeps of a group's name: with a longer one a member runs alone, and nobody ever joins it. */
const groupBytes = 32;

/** The name of a cluster's group: its own where that fits, else what does of it, and a sum that is no other's. */
export function groupOf(cluster: string): string {
  if (Buffer.byteLength(cluster) <= groupBytes) return cluster;
  const sum = createHash("sha256").update(cluster).digest("hex").slice(0, 8);
  return `${cluster.slice(0, groupBytes - sum.length - 1).replace(/-$/, "")}-${sum}`;
}

/** Whether a cluster may have the group that earlier releases gave it, with a name too long for a second member. */
export const mayKeepGroup = ({ members, owner }: ClusterSpec<unknown>): boolean =>
  members.length === 1 && groupOf(owner.cluster) !== owner.cluster;
