import type { Guest } from "../../../guest/guest";
import * as mariadb from "./mariadb";
import * as percona from "./percona";
import { observeMariadbAccounts, type AccountStatus, type Passwords } from "./logins";
import { vendorOf } from "../vendors/vendor";

/** Observes the accounts of a running member, and tests whether the administrator can log in. */
export const observeAccounts = (guest: Guest, passwords: Passwords): Promise<AccountStatus> =>
  vendorOf(guest).name === "percona"
    ? percona.observePerconaAccounts(guest, passwords)
    : observeMariadbAccounts(guest, passwords);

/** Creates or repairs the managed accounts on one member, which replicates them to the `others` in its cluster. */
export const secureAccounts = (guest: Guest, others: Guest[], passwords: Passwords): Promise<void> =>
  vendorOf(guest).name === "percona"
    ? percona.secureAccounts(guest, passwords)
    : mariadb.secureAccounts(guest, others, passwords);
