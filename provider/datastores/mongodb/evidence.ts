import { createHash } from "node:crypto";
import type { ReplicaSet } from "./sets";
import type { Sight } from "./sight";

/** How far a member's data are, as a decision counts on it. */
export const holding = (sight: Sight): string => (sight.is === "up" && sight.optime?.join(":")) || "nothing";

/** Names what the members of a replica set hold, in 12 hex digits. */
export function hashOf({ sights }: ReplicaSet): string {
  const table = sights.map(([name, sight]) => `${name} ${holding(sight)}`).sort();
  return createHash("sha256").update(table.join("\n")).digest("hex").slice(0, 12);
}
