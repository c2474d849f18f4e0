import { createHash } from "node:crypto";
import type { ReplicaSet } from "./sets";
import type { Status } from "./status";

/**
 * Formats a member's last applied optime as a string. Do not change the format: users copy a hash of these strings into
 * the `recovery.evidence` argument.
 */
export const formatLastAppliedOptime = (status: Status): string =>
  (status.is === "up" && status.optime?.join(":")) || "nothing";

/**
 * Returns a 12-digit hex hash of the optimes of a replica set's members. To confirm a forced recovery, the user copies
 * this hash into the `recovery.evidence` argument.
 */
export function hashMemberOptimes({ statuses }: ReplicaSet): string {
  const table = statuses.map(([name, status]) => `${name} ${formatLastAppliedOptime(status)}`).sort();
  return createHash("sha256").update(table.join("\n")).digest("hex").slice(0, 12);
}
