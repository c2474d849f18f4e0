import * as mariadb from "./mariadb";
import * as percona from "./percona";
import { observeMariadbAccounts, type AccountStatus, type Passwords } from "./logins";
import type { GaleraGuest } from "../guest";

/** Observes the accounts of a running member, and tests whether the administrator can log in. */
export const observeAccounts = (guest: GaleraGuest, passwords: Passwords): Promise<AccountStatus> =>
  guest.vendor.name === "percona"
    ? percona.observePerconaAccounts(guest, passwords)
    : observeMariadbAccounts(guest, passwords);

/**
 * Creates or repairs the accounts that this package manages, such as the administrator. The statements run on one
 * member, which replicates them to the `others`.
 */
export const setUpAccounts = (guest: GaleraGuest, others: GaleraGuest[], passwords: Passwords): Promise<void> =>
  guest.vendor.name === "percona"
    ? percona.setUpPerconaAccounts(guest, passwords)
    : mariadb.setUpMariadbAccounts(guest, others, passwords);
