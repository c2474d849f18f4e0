import { TimedOut } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { changeAccounts, ownAccounts, rootOn } from "./grants";
import { accountsIn, apartFile, keepsRootOut, type Passwords } from "./logins";
import { wayInFiles } from "./rescue";
import { spreadAccounts } from "./spread";
import { ask } from "../sql";

/**
 * Users that keep the administrator from logging in on the guest itself, as old installations made them: MariaDB takes
 * the account with the most exact host.
 */
const inTheWay = ["'root'@'127.0.0.1'", "'root'@'::1'"];

/** Seconds for members to do what was changed on one of them. */
const replicationSeconds = 60;

/**
 * Makes the package's own accounts as they are to be, on one member for all. Members that kept root out let it in by
 * that; one that still does not is not in the cluster any more, and is left to a restart. Then accounts that only some
 * members have, as a restored dump leaves them, come to all.
 */
export async function secureAccounts(guest: Guest, others: Guest[], passwords: Passwords): Promise<void> {
  const locked = await guestsWhere(others, keepsRootOut);
  const open = [guest, ...others.filter((other) => !locked.includes(other))];
  const accounts = (await Promise.all(open.map((each) => accountsIn(each)))).flat();
  const toDrop = [...new Set(accounts)].filter((who) => inTheWay.includes(who));
  const statements = [...ownAccounts(passwords), ...toDrop.map((who) => `DROP USER IF EXISTS ${who}`)];
  await changeAccounts(guest, locked.length > 0 ? [...rootOn(guest), ...statements] : statements);
  const away = await guestsWhere(locked, async (other) => !(await comesToLetRootIn(other)));
  const present = [guest, ...others.filter((other) => !away.includes(other))];
  await Promise.all(present.map((each) => each.run(sh`rm -f ${apartFile} ${wayInFiles(each)}`)));
  await spreadAccounts(present);
}

/** Those of some guests for which a look answers yes. All are looked at side by side. */
async function guestsWhere(guests: Guest[], look: (guest: Guest) => Promise<boolean>): Promise<Guest[]> {
  const answers = await Promise.all(guests.map(look));
  return guests.filter((_, index) => answers[index]);
}

/** Waits until a member has done what lets root in again. Says so where it does not. */
async function comesToLetRootIn(guest: Guest): Promise<boolean> {
  try {
    await eventually(`${guest.name} to let root in`, { seconds: replicationSeconds, log: guest.log }, async () =>
      (await keepsRootOut(guest)) ? (await ask(guest)).why : true,
    );
    return true;
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
    guest.log(
      `it still lets nobody in, ${replicationSeconds} s after another member was given accounts for all: only a restart is left`,
    );
    return false;
  }
}
