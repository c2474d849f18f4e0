import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { rootOn, tellStatements } from "./grants";
import { asAdministrator, type Accounts, type Passwords } from "./logins";
import { clientOn, quote } from "../sql";

const administrator = "root@'%'";

/**
 * A query that returns two flags: whether the administrator and root@localhost are configured correctly, and whether
 * the administrator has a second password.
 */
const look = `SELECT plugin = 'caching_sha2_password' AND ssl_type = 'ANY' AND account_locked = 'N' AND Grant_priv = 'Y' AND Super_priv = 'Y'
  AND EXISTS (SELECT 1 FROM mysql.user WHERE User = 'root' AND Host = 'localhost' AND plugin = 'auth_socket'),
  IFNULL(JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password'), 0) FROM mysql.user WHERE User = 'root' AND Host = '%'`;
const question = sh`-e ${look}`;

/** Observes the administrator account of a running member, and tests a login with each password. */
export async function accountsOf(guest: Guest, passwords: Passwords): Promise<Accounts> {
  const row = await guest.probe(`${clientOn(guest)} --connect-timeout=5 ${question} 2>&1 || true`);
  const [isAsWanted, hasTwo] = row.trim().split("\t");
  const wanted = passwords.slice(0, 2);
  const letIn = await Promise.all(wanted.map((password) => letsIn(guest, password)));
  return { secured: isAsWanted === "1" && hasTwo === String(wanted.length - 1) && letIn.every(Boolean) };
}

const letsIn = async (guest: Guest, password: string): Promise<boolean> =>
  (await guest.probe(
    "mysql --defaults-file=/dev/stdin --ssl-mode=VERIFY_CA --batch --skip-column-names -e 'SELECT 1' 2>/dev/null || true",
    asAdministrator(guest, password),
  )) === "1\n";

/**
 * Creates or repairs the administrator account on one member, which replicates it to the others. The server stores two
 * passwords: a new one becomes the primary, and the previous primary stays valid as the secondary. So no desired
 * password stops working during the change.
 */
export async function secureAccounts(guest: Guest, [present, former]: Passwords): Promise<void> {
  const takes = (password: string) =>
    `ALTER USER ${administrator} IDENTIFIED BY ${quote(password)} RETAIN CURRENT PASSWORD`;
  const statements = [
    ...rootOn(guest),
    `CREATE USER IF NOT EXISTS ${administrator} IDENTIFIED WITH caching_sha2_password BY ${quote(present)}`,
    `ALTER USER ${administrator} REQUIRE SSL PASSWORD EXPIRE NEVER ACCOUNT UNLOCK`,
    `GRANT ALL PRIVILEGES ON *.* TO ${administrator} WITH GRANT OPTION`,
    former !== undefined && takes(former),
    takes(present),
    former === undefined && `ALTER USER ${administrator} DISCARD OLD PASSWORD`,
  ].filter(Boolean);
  await guest.run(tellStatements(guest), statements.map((statement) => `${statement};\n`).join(""));
}
