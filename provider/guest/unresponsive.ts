import { errorMessage } from "../errors";
import type { Guest } from "./guest";

/**
 * Waits for an attempt to apply settings without a restart, on a server that was unresponsive earlier. Logs the
 * outcome, and returns whether the settings were applied. If they were not, the caller restarts the server to apply
 * them.
 */
export const didReconfigureWithoutRestart = (guest: Guest, attempt: Promise<boolean>): Promise<boolean> =>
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
