import { createHash } from "node:crypto";
import type { ReplicaSet } from "./sets";
import type { Status } from "./status";

/** Returns a member's last applied optime as a string. It is hashed into `recovery.evidence`, so keep its format. */
export const dataPositionOf = (status: Status): string => (status.is === "up" && status.optime?.join(":")) || "nothing";

/** Returns the value for `recovery.evidence`: 12 hex digits that identify the data of each member of a replica set. */
export function evidenceHashOf({ statuses }: ReplicaSet): string {
  const table = statuses.map(([name, status]) => `${name} ${dataPositionOf(status)}`).sort();
  return createHash("sha256").update(table.join("\n")).digest("hex").slice(0, 12);
}
