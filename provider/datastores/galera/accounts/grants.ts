import type { Guest } from "../../../guest/guest";
import { storedAs, type Passwords } from "./logins";
import { clientOn } from "../sql";
import { vendorOf } from "../vendors/vendor";

/**
 * Statements that make the package's own accounts. The administrator is for clients, over TLS only; `mysql` is for state
 * transfers, and known by its operating-system user, so no password lies on a disk. One statement makes the
 * administrator, and is all of a change of passwords. With two, the account would be nobody's between them, or have no
 * privileges: and replication is cut between statements.
 */
export function ownAccounts(passwords: Passwords): string[] {
  const ways = passwords.map((password) => `mysql_native_password USING '${storedAs(password)}'`).join(" OR ");
  return [
    `GRANT ALL PRIVILEGES ON *.* TO root@'%' IDENTIFIED VIA ${ways} REQUIRE SSL WITH GRANT OPTION`,
    "GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, REPLICA MONITOR, CONNECTION ADMIN ON *.* TO mysql@localhost IDENTIFIED VIA unix_socket",
    // No `GRANT` unlocks an account. The stack alone changes the administrator's password, whatever
    // `default_password_lifetime` is.
    "ALTER USER root@'%', mysql@localhost ACCOUNT UNLOCK PASSWORD EXPIRE NEVER",
  ];
}

/** Statements that give root on the guest itself its socket again, where no password is needed. */
export const rootOn = (guest: Guest): string[] =>
  vendorOf(guest).name === "percona"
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
 * Gives root on the guest what Debian's has beside that. No account that lacks this right can give it; a server can, at
 * its start.
 */
export const proxyForAll = "GRANT PROXY ON ''@'%' TO root@localhost WITH GRANT OPTION";

/** A command that does statements. Where one failed, the client's answer would quote it, and so the hash of a password: it is cut short. */
export const tellStatements = (guest: Guest): string =>
  `answer=$(${clientOn(guest)} --connect-timeout=5 2>&1) || { sed -n "s/ near '.*//; /^ERROR/p" <<<"$answer" >&2; exit 1; }; printf %s "$answer"`;

const linesOf = (statements: string[]): string => statements.map((statement) => `  ${statement};\n`).join("");

/**
 * Runs statements on accounts, in one call, and answers why some of `optional` were not done. With a plugin that
 * validates passwords MariaDB takes no hash (`strict_password_validation`), but only the member that is asked looks at
 * that: there the check is off for as long as these take.
 */
export async function changeAccounts(guest: Guest, statements: string[], optional: string[] = []): Promise<string[]> {
  const answer = await guest.run(
    tellStatements(guest),
    `DELIMITER //
BEGIN NOT ATOMIC
  DECLARE was BOOLEAN DEFAULT @@GLOBAL.strict_password_validation;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET GLOBAL strict_password_validation = was; RESIGNAL; END;
  SET GLOBAL strict_password_validation = OFF;
${linesOf(statements)}  BEGIN
  DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN GET DIAGNOSTICS CONDITION 1 @why = MESSAGE_TEXT; SELECT @why; END;
${linesOf(optional)}  END;
  SET GLOBAL strict_password_validation = was;
END//
`,
  );
  return [...new Set(answer.split("\n").filter(Boolean))];
}
