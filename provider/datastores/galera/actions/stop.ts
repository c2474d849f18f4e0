import { TimedOut } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { hasEnded } from "../../../guest/unit";
import { noteExclusion } from "../join/exclusion";
import { abortSeconds, stopSeconds } from "./gates";
import type { ActionHandler } from "./prepare";
import { hasStarted, unitState, wsrep } from "../sql";
import { vendorOf } from "../vendors/vendor";

/**
 * Ends a server, also one that tries again and again to start. Whether the others excluded it is written down first, for
 * only a server that runs tells that. The unit does the same, but not one that was written before it could.
 */
export const stop: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  if ((await wsrep(guest))?.local_state_comment === "Inconsistent") await guest.run(noteExclusion);
  await guest.run(`systemctl stop --no-block ${vendorOf(guest).unit}`);
  try {
    await toHaveStopped(guest, abortSeconds);
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
    await killUnlessStarted(guest);
    await toHaveStopped(guest, stopSeconds);
  }
};

const toHaveStopped = (guest: Guest, seconds: number): Promise<void> =>
  eventually(`${vendorOf(guest).title} on ${guest.name} to stop`, { seconds, log: guest.log }, async () => {
    const state = await unitState(guest);
    return hasEnded(state) ? true : `it is ${state}`;
  });

/**
 * Kills a server that was told to stop while it started. MariaDB 10.11 may then join the cluster and wait for ever in
 * init_slave, for a thread that has ended. It never served a client, and others have what it applied.
 */
async function killUnlessStarted(guest: Guest): Promise<void> {
  if (await hasStarted(guest)) return;
  guest.log(
    `${vendorOf(guest).title} was told to stop before it had started, and hangs since ${abortSeconds} s: it is killed`,
  );
  await guest.run(`systemctl kill --signal=KILL ${vendorOf(guest).unit}`);
}
