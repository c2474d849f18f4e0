import { nativePasswordHash, type Passwords } from "./logins";
import { rootSqlClientCommand } from "../sql";
import type { GaleraGuest } from "../guest";

/**
 * Returns the statements that create the two MariaDB accounts that this package manages:
 * - `root@'%'` is the administrator account for clients. It requires TLS.
 * - `mysql@localhost` runs state transfers. It logs in through the Unix socket, so no password is stored on disk.
 */
export function createManagedAccountsSql(passwords: Passwords): string[] {
  const authMethods = passwords
    .map((password) => `mysql_native_password USING '${nativePasswordHash(password)}'`)
    .join(" OR ");
  return [
    // One statement sets both the passwords and the privileges. Replication can be interrupted between two statements,
    // which would leave the account without a working password or without privileges.
    `GRANT ALL PRIVILEGES ON *.* TO root@'%' IDENTIFIED VIA ${authMethods} REQUIRE SSL WITH GRANT OPTION`,
    "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, REPLICA MONITOR, CONNECTION ADMIN ON *.* TO mysql@localhost IDENTIFIED VIA unix_socket",
    // `GRANT` does not unlock an account. Only the stack changes the administrator's password, so it must not expire,
    // regardless of `default_password_lifetime`.
    "ALTER USER root@'%', mysql@localhost ACCOUNT UNLOCK PASSWORD EXPIRE NEVER",
  ];
}

/** Returns the statements that restore passwordless login for root@localhost through the Unix socket. */
export const restoreLocalRootSql = (guest: GaleraGuest): string[] =>
  guest.vendor.name === "percona"
    ? [
        "CREATE USER IF NOT EXISTS root@localhost IDENTIFIED WITH auth_socket",
        "ALTER USER root@localhost IDENTIFIED WITH auth_socket ACCOUNT UNLOCK",
        "GRANT ALL PRIVILEGES ON *.* TO root@localhost WITH GRANT OPTION",
      ]
    : [
        "GRANT ALL PRIVILEGES ON *.* TO root@localhost IDENTIFIED VIA unix_socket WITH GRANT OPTION",
        "ALTER USER root@localhost ACCOUNT UNLOCK",
      ];

/**
 * A statement that grants root@localhost the PROXY privilege, as in a default Debian installation. It must run from
 * `init_file` at startup, because an account that lacks this privilege cannot grant it.
 */
export const grantProxyToRootSql = "GRANT PROXY ON ''@'%' TO root@localhost WITH GRANT OPTION";

/**
 * Returns a shell command that runs the SQL statements on its standard input. Error messages are truncated, because the
 * client quotes the failed statement, which may contain a password hash.
 */
export const runSqlFromStdinScript = (guest: GaleraGuest): string =>
  `answer=$(${rootSqlClientCommand(guest)} --connect-timeout=5 2>&1) || { sed -n "s/ near '.*//; /^ERROR/p" <<<"$answer" >&2; exit 1; }; printf %s "$answer"`;

const formatStatements = (statements: string[]): string => statements.map((statement) => `  ${statement};\n`).join("");

/**
 * Runs account statements, such as `GRANT`, on a MariaDB member. Throws if one of `statements` fails. If one of the
 * `optional` statements fails, its error message is returned instead.
 */
export async function runAccountStatements(
  guest: GaleraGuest,
  statements: string[],
  optional: string[] = [],
): Promise<string[]> {
  // With a password validation plugin, MariaDB rejects password hashes (`strict_password_validation`). Only the member
  // that receives the statements makes this check, so it is turned off there while they run.
  const output = await guest.run(
    runSqlFromStdinScript(guest),
    `DELIMITER //
BEGIN NOT ATOMIC
  DECLARE was BOOLEAN DEFAULT @@GLOBAL.strict_password_validation;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET GLOBAL strict_password_validation = was; RESIGNAL; END;
  SET GLOBAL strict_password_validation = OFF;
${formatStatements(statements)}  BEGIN
  DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN GET DIAGNOSTICS CONDITION 1 @why = MESSAGE_TEXT; SELECT @why; END;
${formatStatements(optional)}  END;
  SET GLOBAL strict_password_validation = was;
END//
`,
  );
  return [...new Set(output.split("\n").filter(Boolean))];
}
