import type { Guest } from "../../../guest/guest";
import * as mariadb from "./mariadb";
import * as percona from "./percona";
import { accountsOf as accountsInMariadb, type Accounts, type Passwords } from "./logins";
import { vendorOf } from "../vendors/vendor";

/** Looks at the accounts of a member that runs. Whether the administrator gets in is tried. */
export const accountsOf = (guest: Guest, passwords: Passwords): Promise<Accounts> =>
  vendorOf(guest).name === "percona" ? percona.accountsOf(guest, passwords) : accountsInMariadb(guest, passwords);

/** Makes the package's own accounts as they are to be, on one member for all; `others` are in the cluster with it. */
export const secureAccounts = (guest: Guest, others: Guest[], passwords: Passwords): Promise<void> =>
  vendorOf(guest).name === "percona"
    ? percona.secureAccounts(guest, passwords)
    : mariadb.secureAccounts(guest, others, passwords);
