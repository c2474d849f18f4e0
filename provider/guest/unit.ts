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

/** Returns the last lines that a unit's processes and systemd logged about it, for an error message. */
export async function readLastJournalLines(guest: Guest, unit: string): Promise<string> {
  // Repeated attempts to start a unit log these lines after the cause.
  const noise =
    "^(Starting|Stopped|Started|Failed to start) |Scheduled restart job|Start request repeated|Failed with result|Consumed .* CPU time";
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 60 -u ${unit} | grep -vE ${noise} | tail -n 6 | cut -c -300 || true`,
  );
  return log.trim() === "" ? "its journal is empty" : `its journal ends with: ${log.trim().split("\n").join(" | ")}`;
}
