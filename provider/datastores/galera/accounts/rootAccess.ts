import { waitUntil } from "../../../waiting";
import { sh } from "../../../guest/shell";
import { certificateDirectory } from "../settings/configuration";
import { throwIfStartFailed, startTimeoutSeconds, waitOptionsWhileDiskIsBusy } from "../actions/gates";
import { grantProxyToRootSql, restoreLocalRootSql } from "./grants";
import { administratorClientOptions, isRootLockedOut, isLockoutError, type Passwords } from "./logins";
import { queryWsrepStatus, databaseUnitState } from "../sql";
import { startWithoutBootstrapScript } from "../actions/start";
import type { GaleraGuest } from "../guest";

/**
 * Tries to restore root@localhost's access without a restart, by logging in as `root@'%'`, which may still work.
 * Returns true if root@localhost can log in afterwards. Returns false if it cannot, or if the server is stopped.
 */
export async function tryRestoreRootLogin(guest: GaleraGuest, passwords: Passwords): Promise<boolean> {
  if (await isStopped(guest)) return false;
  if (!(await isRootLockedOut(guest))) return true;
  for (const password of passwords)
    await guest.run(
      sh`${guest.vendor.client} --defaults-file=/dev/stdin ${guest.vendor.verify} --batch -e ${restoreLocalRootSql(guest).join("; ")} 2>/dev/null || true`,
      administratorClientOptions(guest, password),
    );
  return !(await isRootLockedOut(guest));
}

/** The SQL file that resets root's access. The server runs it at startup, before it joins the cluster. */
const initFile = `${certificateDirectory}/accounts.sql`;
/** Returns the path of the temporary options file that sets `init_file`, to reset root's access at startup. */
const initOptionsFile = (guest: GaleraGuest): string => guest.vendor.optionsFile.replace(".cnf", "-accounts.cnf");

/** Returns the paths of the files that restore root's access at startup. */
export const rootLoginResetFiles = (guest: GaleraGuest): string[] => [initOptionsFile(guest), initFile];

/**
 * Restores root's access by restarting the server with `init_file`. This is MariaDB's documented way to reset a lost
 * password, and authentication stays enabled throughout. A server that is already stopped is only started.
 *
 * An interrupted run leaves the temporary files behind. They are harmless, and `setUpMariadbAccounts` removes them.
 */
export async function restartToResetRootLogin(guest: GaleraGuest, restart: () => Promise<void>): Promise<void> {
  await guest.write(initFile, `${[...restoreLocalRootSql(guest), grantProxyToRootSql].join(";\n")};\n`);
  await guest.write(initOptionsFile(guest), `[mysqld]\ninit_file = ${initFile}\n`);
  await ((await isStopped(guest)) ? startStoppedServer(guest) : restart());
  await guest.run(sh`rm -f ${rootLoginResetFiles(guest)}`);
}

/** Checks whether the server is stopped: nothing listens on its socket, and its unit is not active. */
const isStopped = async (guest: GaleraGuest): Promise<boolean> =>
  /ERROR 2002/.test((await queryWsrepStatus(guest)).why) && (await databaseUnitState(guest)) !== "active";

/** Starts a stopped server, and waits until it has joined the cluster or rejects root's login. */
async function startStoppedServer(guest: GaleraGuest): Promise<void> {
  await guest.run(startWithoutBootstrapScript(guest));
  const waitOptions = { ...waitOptionsWhileDiskIsBusy(guest), seconds: startTimeoutSeconds };
  await waitUntil(`${guest.vendor.title} on ${guest.name} to find the cluster`, waitOptions, async () => {
    await throwIfStartFailed(guest);
    const { view, why } = await queryWsrepStatus(guest);
    if (view?.cluster_status === "Primary" || isLockoutError(why)) return true;
    return view ? `it is up, and ${view.cluster_status}` : why;
  });
}
