import { errorMessage } from "../errors";
import type { Guest } from "./guest";

/**
 * Waits for an attempt to reconfigure a previously unresponsive server without a restart, and logs the result. Returns
 * whether the settings were applied. If the server stops responding again, the planned restart applies them.
 */
export const appliedSettingsWithoutRestart = (guest: Guest, attempt: Promise<boolean>): Promise<boolean> =>
  attempt.then(
    (applied) => {
      guest.log(
        applied
          ? "the server responds again and has applied its settings; skipping the restart"
          : "the server responded only briefly, so its settings were not applied",
      );
      return applied;
    },
    (error) => {
      guest.log(`the server responds only intermittently and did not apply its settings: ${errorMessage(error)}`);
      return false;
    },
  );
