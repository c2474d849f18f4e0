import { createHash } from "node:crypto";
import type { Status, Statuses } from "../status";

/**
 * Returns a string that identifies a stopped member's data by its condition, state UUID and sequence number. It leaves
 * out everything that a run changes on the way to a recovery: the markers, `safe_to_bootstrap`, and whether the
 * position came from grastate.dat or from InnoDB.
 */
export function dataFingerprint(status: Status): string {
  if (status.is !== "down") return status.is;
  const { data, hasHadData } = status;
  if (data.is === "none") return hasHadData ? "vanished" : "nothing";
  return `${data.is === "partial" ? "partial " : ""}${data.uuid}:${data.seqno}`;
}

/** Returns the value for `recovery.evidence`: 12 hex digits that identify all members' data, in any member order. */
export function evidenceHash(statuses: Statuses): string {
  const table = statuses
    .map(([name, status]) => [name, dataFingerprint(status)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return createHash("sha256").update(JSON.stringify(table)).digest("hex").slice(0, 12);
}
