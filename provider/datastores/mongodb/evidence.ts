import { createHash } from "node:crypto";
import type { ReplicaSet } from "./sets";
import type { Status } from "./status";

/** How far a member's data are, as a decision counts on it. */
export const holding = (status: Status): string => (status.is === "up" && status.optime?.join(":")) || "nothing";

/** Names what the members of a replica set hold, in 12 hex digits. */
export function hashOf({ sights: statuses }: ReplicaSet): string {
  const table = statuses.map(([name, status]) => `${name} ${holding(status)}`).sort();
  return createHash("sha256").update(table.join("\n")).digest("hex").slice(0, 12);
}
