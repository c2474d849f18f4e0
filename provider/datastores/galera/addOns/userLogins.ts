import { isDeepStrictEqual } from "node:util";
import type { DeclaredUser } from "../../../addOns/accounts/support";
import { runAccountStatements, runSqlFromStdinScript } from "../accounts/grants";
import { nativePasswordHash, parseAuthMethods } from "../accounts/logins";
import { acceptsPassword, perconaLoginStatements } from "../accounts/percona";
import type { GaleraGuest } from "../guest";
import { quoteSqlString } from "../sql";

/** Returns a declared user's account, quoted for SQL. */
export const accountOf = (name: string): string => `${quoteSqlString(name)}@'%'`;

/** Runs statements whose errors must not quote them. */
export const runStatements = (guest: GaleraGuest, statements: string[]): Promise<string> =>
  guest.run(runSqlFromStdinScript(guest), statements.map((statement) => `${statement};\n`).join(""));

/** The handling of passwords, in which the vendors differ. */
interface UserLogins {
  /** An expression on the table of accounts that describes a login. */
  column: string;
  /** Checks whether an account requires TLS, is not locked, and has exactly the declared passwords. */
  isCurrent(guest: GaleraGuest, user: DeclaredUser, description: string): Promise<boolean>;
  set(guest: GaleraGuest, user: DeclaredUser): Promise<unknown>;
}

const mariadb: UserLogins = {
  column: "Priv",
  async isCurrent(_, { passwords }, description) {
    const login = JSON.parse(description) as Record<string, unknown>;
    const isUsable = login.ssl_type === 1 && !login.account_locked && login.password_last_changed !== 0;
    return (
      isUsable && isDeepStrictEqual(parseAuthMethods(description).sort(), passwords.map(nativePasswordHash).sort())
    );
  },
  set(guest, { name, passwords }) {
    const methods = passwords.map((password) => `mysql_native_password USING '${nativePasswordHash(password)}'`);
    const login = `${accountOf(name)} IDENTIFIED VIA ${methods.join(" OR ")} REQUIRE SSL`;
    const statements = [
      `CREATE USER IF NOT EXISTS ${login}`,
      `ALTER USER ${login} ACCOUNT UNLOCK PASSWORD EXPIRE NEVER`,
    ];
    return runAccountStatements(guest, statements);
  },
};

/** MySQL salts its hashes, so only a login can test a password. */
const percona: UserLogins = {
  column:
    "CONCAT_WS(' ', ssl_type, account_locked, 1 + IFNULL(JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password'), 0))",
  isCurrent: async (guest, { name, passwords }, description) =>
    description === `ANY N ${passwords.length}` &&
    (await Promise.all(passwords.map((password) => acceptsPassword(guest, password, name)))).every(Boolean),
  set: (guest, { name, passwords }) => runStatements(guest, perconaLoginStatements(accountOf(name), passwords)),
};

export const userLoginsByVendor = { mariadb, percona };
