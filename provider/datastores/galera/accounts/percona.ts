import { sh } from "../../../guest/shell";
import { restoreLocalRootSql, runSqlFromStdinScript } from "./grants";
import { administratorClientOptions, type AccountStatus, type Passwords } from "./logins";
import { rootSqlClientCommand, quoteSqlString } from "../sql";
import type { GaleraGuest } from "../guest";

const administrator = "root@'%'";

/**
 * A query that returns two flags: whether the administrator and root@localhost are configured correctly, and whether
 * the administrator has a second password.
 */
const administratorQuery = `SELECT plugin = 'caching_sha2_password' AND ssl_type = 'ANY' AND account_locked = 'N' AND Grant_priv = 'Y' AND Super_priv = 'Y'
  AND EXISTS (SELECT 1 FROM mysql.user WHERE User = 'root' AND Host = 'localhost' AND plugin = 'auth_socket'),
  IFNULL(JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password'), 0) FROM mysql.user WHERE User = 'root' AND Host = '%'`;
const queryArguments = sh`-e ${administratorQuery}`;

/** Observes the administrator account of a running member, and tests a login with each password. */
export async function observePerconaAccounts(guest: GaleraGuest, passwords: Passwords): Promise<AccountStatus> {
  const row = await guest.probe(`${rootSqlClientCommand(guest)} --connect-timeout=5 ${queryArguments} 2>&1 || true`);
  const [isConfigured, hasSecondPassword] = row.trim().split("\t");
  const desired = passwords.slice(0, 2);
  const loginResults = await Promise.all(desired.map((password) => acceptsPassword(guest, password)));
  return {
    secured: isConfigured === "1" && hasSecondPassword === String(desired.length - 1) && loginResults.every(Boolean),
  };
}

export const acceptsPassword = async (guest: GaleraGuest, password: string, user?: string): Promise<boolean> =>
  (await guest.probe(
    "mysql --defaults-file=/dev/stdin --ssl-mode=VERIFY_CA --batch --skip-column-names -e 'SELECT 1' 2>/dev/null || true",
    administratorClientOptions(guest, password, user),
  )) === "1\n";

/**
 * Returns the statements that create an account or correct its login. MySQL's dual passwords keep the previous password
 * valid while the new one is set, so clients can log in throughout a rotation.
 */
export function perconaLoginStatements(account: string, [current, previous]: string[]): string[] {
  const setPasswordStatement = (password: string) =>
    `ALTER USER ${account} IDENTIFIED BY ${quoteSqlString(password)} RETAIN CURRENT PASSWORD`;
  return [
    `CREATE USER IF NOT EXISTS ${account} IDENTIFIED WITH caching_sha2_password BY ${quoteSqlString(current!)}`,
    `ALTER USER ${account} REQUIRE SSL PASSWORD EXPIRE NEVER ACCOUNT UNLOCK`,
    previous !== undefined && setPasswordStatement(previous),
    setPasswordStatement(current!),
    previous === undefined && `ALTER USER ${account} DISCARD OLD PASSWORD`,
  ].filter((statement) => statement !== false);
}

/** Creates or repairs the administrator account on one member, which replicates it to the others. */
export async function setUpPerconaAccounts(guest: GaleraGuest, passwords: Passwords): Promise<void> {
  const statements = [
    ...restoreLocalRootSql(guest),
    ...perconaLoginStatements(administrator, passwords).toSpliced(
      2,
      0,
      `GRANT ALL PRIVILEGES ON *.* TO ${administrator} WITH GRANT OPTION`,
    ),
  ];
  await guest.run(runSqlFromStdinScript(guest), statements.map((statement) => `${statement};\n`).join(""));
}
