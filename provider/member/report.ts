import type { Guest } from "../guest/guest";
import { isUnitDown } from "../guest/unit";
import { isMarkedStopped } from "../guest/volume";
import type { RunState } from "../planning/spec";

/** The `status` row of a member that is held stopped. */
interface HeldMemberReport {
  role: string;
  state: string;
  wrong?: { what: string };
}

/**
 * Returns the `status` row of a member that is down because its cluster was stopped, or undefined for any other member.
 * `unit` is the state of its systemd unit, `server` the database's display name, and `wanted` the cluster's desired
 * state.
 */
export async function reportIfHeldStopped(
  guest: Guest,
  { unit, server, wanted: desired }: { unit: string; server: string; wanted: RunState | undefined },
): Promise<HeldMemberReport | undefined> {
  if (!isUnitDown(unit) || !(await isMarkedStopped(guest))) return undefined;
  const wrong = { what: `${server} on ${guest.name} is held stopped, but should be running` };
  return { role: "stopped", state: "held", ...(desired !== "stopped" && { wrong }) };
}
