import type { Guest } from "./guest";
import { parseKeyValues, sh } from "./shell";

/** Returns a systemd unit's ActiveState. A unit whose start job is still queued counts as `activating`. */
export async function readUnitState(guest: Guest, unit: string): Promise<string> {
  const { ActiveState = "unknown", Job } = parseKeyValues(
    await guest.probe(sh`systemctl show -p ActiveState -p Job ${unit}`),
  );
  return ActiveState === "inactive" && Job ? "activating" : ActiveState;
}

/** Checks whether a unit is stopped or its state is unknown. */
export const isUnitDown = (state: string): boolean => ["inactive", "failed", "unknown"].includes(state);
/** Checks whether systemd confirms that a unit has stopped. Returns false if the state is unknown. */
export const isUnitConfirmedStopped = (state: string): boolean => ["inactive", "failed"].includes(state);
