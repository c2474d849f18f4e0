import type { Guest } from "../guest/guest";
import { isUnitDown } from "../guest/unit";
import { isMemberMarkedStopped } from "../guest/volume";
import type { RunState } from "../planning/spec";

/** The row that the `status` command prints for a member that is deliberately kept stopped. */
interface HeldMemberReport {
  role: string;
  state: string;
  wrong?: { what: string };
}

/**
 * Returns the row that the `status` command prints for a member of a deliberately stopped cluster. Returns undefined
 * for any other member.
 * - `unit` is the state of the member's systemd unit.
 * - `server` is the database's display name.
 * - `wanted` is the cluster's desired state.
 */
export async function statusRowIfStoppedOnPurpose(
  guest: Guest,
  { unit, server, wanted: desired }: { unit: string; server: string; wanted: RunState | undefined },
): Promise<HeldMemberReport | undefined> {
  if (!isUnitDown(unit) || !(await isMemberMarkedStopped(guest))) return undefined;
  const wrong = { what: `${server} on ${guest.name} is held stopped, but should be running` };
  return { role: "stopped", state: "held", ...(desired !== "stopped" && { wrong }) };
}
