import { TimedOut } from "../../../errors";
import { waitUntil } from "../../../waiting";
import { sh } from "../../../guest/shell";
import { runAccountStatements, createManagedAccountsSql, restoreLocalRootSql } from "./grants";
import { listAccounts, unreplicatedAccountsFile, isRootLockedOut, type Passwords } from "./logins";
import { rootLoginResetFiles } from "./rootAccess";
import { replicateMissingAccounts } from "./replicate";
import { queryWsrepStatus } from "../sql";
import type { GaleraGuest } from "../guest";

/**
 * Accounts that old installations created, and that must be dropped. MariaDB picks the account with the most specific
 * host, so for a local TCP login it would pick these instead of `root@'%'`.
 */
const conflictingAccounts = ["'root'@'127.0.0.1'", "'root'@'::1'"];

/** Seconds to wait for an account change to reach the other members. */
const replicationSeconds = 60;

/**
 * Creates or repairs the administrator and state transfer accounts on one member, which replicates them to the others.
 *
 * It also repairs what a restored dump may have broken:
 * - It restores root's access on members that reject root. If that fails on a member, a later step must restart it.
 * - It copies accounts that exist on only some members to all members.
 */
export async function setUpMariadbAccounts(
  guest: GaleraGuest,
  others: GaleraGuest[],
  passwords: Passwords,
): Promise<void> {
  const locked = await filterGuests(others, isRootLockedOut);
  const accessible = [guest, ...others.filter((other) => !locked.includes(other))];
  const accounts = (await Promise.all(accessible.map((each) => listAccounts(each)))).flat();
  const toDrop = [...new Set(accounts)].filter((account) => conflictingAccounts.includes(account));
  const statements = [
    ...createManagedAccountsSql(passwords),
    ...toDrop.map((account) => `DROP USER IF EXISTS ${account}`),
  ];
  await runAccountStatements(guest, locked.length > 0 ? [...restoreLocalRootSql(guest), ...statements] : statements);
  const stillLocked = await filterGuests(locked, async (other) => !(await waitForRootAccess(other)));
  const unlocked = [guest, ...others.filter((other) => !stillLocked.includes(other))];
  await Promise.all(
    unlocked.map((each) => each.run(sh`rm -f ${unreplicatedAccountsFile} ${rootLoginResetFiles(each)}`)),
  );
  await replicateMissingAccounts(unlocked);
}

/** Returns the guests that pass an asynchronous check. The checks run in parallel. */
async function filterGuests(
  guests: GaleraGuest[],
  check: (guest: GaleraGuest) => Promise<boolean>,
): Promise<GaleraGuest[]> {
  const results = await Promise.all(guests.map(check));
  return guests.filter((_, index) => results[index]);
}

/** Waits until a member has applied the statements that restore root's access. Logs and returns false on timeout. */
async function waitForRootAccess(guest: GaleraGuest): Promise<boolean> {
  try {
    await waitUntil(
      `${guest.name} to accept logins from root`,
      { seconds: replicationSeconds, log: guest.log },
      async () => ((await isRootLockedOut(guest)) ? (await queryWsrepStatus(guest)).why : true),
    );
    return true;
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
    guest.log(
      `still rejects logins ${replicationSeconds} s after the accounts were restored on another member, so it needs a restart`,
    );
    return false;
  }
}
