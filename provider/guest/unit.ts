import type { Guest } from "./guest";
import { assignments, sh } from "./shell";

/** What systemd says of a unit: `activating` also while its start waits for its turn. */
export async function stateOf(guest: Guest, unit: string): Promise<string> {
  const { ActiveState = "unknown", Job } = assignments(
    await guest.probe(sh`systemctl show -p ActiveState -p Job ${unit}`),
  );
  return ActiveState === "inactive" && Job ? "activating" : ActiveState;
}

export const isDown = (state: string): boolean => ["inactive", "failed", "unknown"].includes(state);
/** Whether systemd itself says so of a unit: a state that nobody tells is no proof that it ended. */
export const hasEnded = (state: string): boolean => ["inactive", "failed"].includes(state);
