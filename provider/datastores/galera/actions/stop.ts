import { TimedOut } from "../../../errors";
import { eventually } from "../../../eventually";
import { isUnitConfirmedStopped } from "../../../guest/unit";
import { recordEvictionScript } from "../join/eviction";
import { abortStartTimeoutSeconds, stopTimeoutSeconds } from "./gates";
import type { ActionHandler } from "./prepare";
import { hasDatabaseStarted, databaseUnitState, wsrepStatusOf } from "../sql";
import { guestOf, type GaleraGuest } from "../guest";

/**
 * Stops a server, even one that is in a restart loop. First records whether the other members evicted it, because only
 * a running server reports that. The unit records this too, unless an older release of this package wrote it.
 */
export const stop: ActionHandler = async (cluster, { name }) => {
  const guest = await guestOf(cluster, name);
  if ((await wsrepStatusOf(guest))?.local_state_comment === "Inconsistent") await guest.run(recordEvictionScript);
  await guest.run(`systemctl stop --no-block ${guest.vendor.unit}`);
  try {
    await waitUntilStopped(guest, abortStartTimeoutSeconds);
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
    await killUnlessStarted(guest);
    await waitUntilStopped(guest, stopTimeoutSeconds);
  }
};

const waitUntilStopped = (guest: GaleraGuest, seconds: number): Promise<void> =>
  eventually(`${guest.vendor.title} on ${guest.name} to stop`, { seconds, log: guest.log }, async () => {
    const state = await databaseUnitState(guest);
    return isUnitConfirmedStopped(state) ? true : `the server is ${state}`;
  });

/**
 * Kills a server that was asked to stop while it was starting. MariaDB 10.11 may then join the cluster and hang in
 * init_slave, waiting for a thread that has exited. Killing it is safe: it never served a client, and the other members
 * have every write that it applied.
 */
async function killUnlessStarted(guest: GaleraGuest): Promise<void> {
  if (await hasDatabaseStarted(guest)) return;
  guest.log(
    `killing ${guest.vendor.title}, because it was asked to stop while starting and has hung for ${abortStartTimeoutSeconds} s`,
  );
  await guest.run(`systemctl kill --signal=KILL ${guest.vendor.unit}`);
}
