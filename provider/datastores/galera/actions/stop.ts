import { TimedOut } from "../../../errors";
import { waitUntil } from "../../../waiting";
import { isUnitConfirmedStopped } from "../../../guest/unit";
import { recordEvictionScript } from "../join/eviction";
import { secondsBeforeKillingHungStart, stopTimeoutSeconds } from "./gates";
import type { ActionHandler } from "./prepare";
import { hasDatabaseStarted, databaseUnitState, wsrepStatusOf } from "../sql";
import { connectToMember, type GaleraGuest } from "../guest";

/** Stops a member's database server, even if it is in a restart loop. */
export const stopDatabase: ActionHandler = async (cluster, { name }) => {
  const guest = await connectToMember(cluster, name);
  // Only a running server reports that it was evicted as inconsistent, so record that now. The systemd unit's stop hook
  // does the same, but units from older releases of this package lack the hook.
  if ((await wsrepStatusOf(guest))?.local_state_comment === "Inconsistent") await guest.run(recordEvictionScript);
  await guest.run(`systemctl stop --no-block ${guest.vendor.unit}`);
  try {
    await waitUntilStopped(guest, secondsBeforeKillingHungStart);
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
    await killUnlessStarted(guest);
    await waitUntilStopped(guest, stopTimeoutSeconds);
  }
};

const waitUntilStopped = (guest: GaleraGuest, seconds: number): Promise<void> =>
  waitUntil(`${guest.vendor.title} on ${guest.name} to stop`, { seconds, log: guest.log }, async () => {
    const state = await databaseUnitState(guest);
    return isUnitConfirmedStopped(state) ? true : `the server is ${state}`;
  });

/**
 * Kills the server if it has not finished starting. MariaDB 10.11 can hang in `init_slave` when it is asked to stop
 * during its start. The kill is safe: the server has not served any client, and the other members have all its writes.
 */
async function killUnlessStarted(guest: GaleraGuest): Promise<void> {
  if (await hasDatabaseStarted(guest)) return;
  guest.log(
    `killing ${guest.vendor.title}, because it was asked to stop while starting and has hung for ${secondsBeforeKillingHungStart} s`,
  );
  await guest.run(`systemctl kill --signal=KILL ${guest.vendor.unit}`);
}
