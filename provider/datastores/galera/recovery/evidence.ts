import { createHash } from "node:crypto";
import type { Status, Statuses } from "../status";

/**
 * Returns a string that identifies a stopped member's data: its state UUID, its seqno and whether it is complete.
 *
 * The string ignores `safe_to_bootstrap`, and whether the seqno came from grastate.dat or from InnoDB. Both can change
 * while a recovery is being prepared, and the string must stay the same during that time.
 */
export function memberDataFingerprint(status: Status): string {
  if (status.is !== "down") return status.is;
  const { data, hasHadData } = status;
  if (data.is === "none") return hasHadData ? "vanished" : "nothing";
  return `${data.is === "partial" ? "partial " : ""}${data.uuid}:${data.seqno}`;
}

/**
 * Returns a 12-digit hash of the state of all members' data, regardless of member order. To force a recovery, the
 * operator passes this hash as `recovery.evidence`. A mismatch shows that the data changed after the decision.
 */
export function hashDataStateOfAllMembers(statuses: Statuses): string {
  const table = statuses
    .map(([name, status]) => [name, memberDataFingerprint(status)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return createHash("sha256").update(JSON.stringify(table)).digest("hex").slice(0, 12);
}
