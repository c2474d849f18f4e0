import { errorMessage } from "../errors";
import type { Guest } from "./guest";

/**
 * Logs the outcome of `attempt`, and returns whether it succeeded. An error counts as a failure.
 *
 * `attempt` applies new settings, without a restart, to a database server that was unresponsive earlier. If it fails,
 * the caller restarts the server to apply them.
 */
export const awaitAndLogReconfiguration = (guest: Guest, attempt: Promise<boolean>): Promise<boolean> =>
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
