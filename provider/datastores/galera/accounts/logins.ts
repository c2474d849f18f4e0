import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { sh } from "../../../guest/shell";
import { escapeMariadbValue } from "../../../member/template";
import type { RunContext } from "../../../member/runContext";
import { certificateDirectory, sha256 } from "../settings/configuration";
import { rootSqlClientCommand } from "../sql";
import type { GaleraGuest } from "../guest";

export type Passwords = RunContext<unknown>["passwords"];

/** The observed state of the database accounts on one member. */
export interface AccountStatus {
  /**
   * True if the accounts that this package manages are set up correctly:
   * - The administrator can log in over TLS with the current password.
   * - The administrator has only the desired passwords: the current one, and any previous ones that remain valid.
   * - The state transfer account has the privileges that a donor needs.
   */
  secured: boolean;
  /** The error that root@localhost gets when it is not allowed to read the accounts. */
  keptOut?: string;
  /**
   * A hash of all account names, used to detect members whose accounts differ. Restoring a dump can cause such a
   * difference: the dump writes directly to the account tables, and MariaDB does not replicate those writes.
   */
  accounts?: string;
}

/**
 * The privileges that `mysql@localhost` needs for a state transfer, as a bit mask for `mysql.global_priv`: RELOAD,
 * PROCESS, LOCK TABLES, BINLOG MONITOR and CONNECTION ADMIN.
 *
 * CONNECTION ADMIN makes the account skip the user's `init_connect` statement. If the account ran that statement
 * without the privileges for it, every full state transfer would fail.
 */
const donorPrivileges = 2 ** 6 + 2 ** 8 + 2 ** 17 + 2 ** 20 + 2 ** 32;

/** A query that lists all users and roles. It omits the role `PUBLIC`, which no statement can create. */
const allAccountsQuery =
  "SELECT DISTINCT GRANTEE AS who FROM information_schema.USER_PRIVILEGES UNION SELECT User FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.is_role') = 1 AND User <> 'PUBLIC'";

/**
 * The file that lists the accounts that could not be copied to all members. These accounts are ignored when the
 * members' accounts are compared.
 */
export const unreplicatedAccountsFile = `${certificateDirectory}/accounts-apart`;

/**
 * The queries that inspect the accounts. They enable dirty reads, because a member that is disconnected from the
 * cluster rejects other reads.
 */
const accountQueries = `SET SESSION wsrep_dirty_reads = ON;
SELECT 'administrator', Priv FROM mysql.global_priv WHERE User = 'root' AND Host = '%';
SELECT 'copies', 1 FROM mysql.global_priv WHERE User = 'mysql' AND Host = 'localhost' AND JSON_VALUE(Priv, '$.plugin') = 'unix_socket' AND IFNULL(JSON_VALUE(Priv, '$.account_locked'), 0) = 0 AND CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & ${donorPrivileges} = ${donorPrivileges};
SELECT 'accounts', who FROM (${allAccountsQuery}) AS everybody`;

const statements = sh`-e ${accountQueries}`;
const observeAccountsScript = (
  guest: GaleraGuest,
): string => `${rootSqlClientCommand(guest)} --connect-timeout=5 --raw ${statements} 2>&1 </dev/null || true
echo ---
${guest.vendor.client} --defaults-file=/dev/stdin ${guest.vendor.verify} --batch --skip-column-names -e 'SELECT 1' 2>/dev/null || true
echo ---
cat ${unreplicatedAccountsFile} 2>/dev/null || true`;

/** Observes the accounts of a running member, and tests whether the administrator can log in. */
export async function observeMariadbAccounts(guest: GaleraGuest, passwords: Passwords): Promise<AccountStatus> {
  const output = await guest.probe(observeAccountsScript(guest), administratorClientOptions(guest, passwords[0]));
  const [rows = "", loggedIn = "", ignored = ""] = output.split(/^---\n/m);
  const valuesOf = (key: string) =>
    [...rows.matchAll(new RegExp(`^${key}\t(.*)$`, "gm"))].map(([, value = ""]) => value);
  const [administrator = ""] = valuesOf("administrator");
  const [hasDonorPrivileges] = valuesOf("copies");
  const accounts = valuesOf("accounts");
  const hasDesiredPasswords = isDeepStrictEqual(
    parseAuthMethods(administrator).sort(),
    passwords.map(nativePasswordHash).sort(),
  );
  const onAllMembers = accounts.filter((account) => !ignored.split("\n").includes(account)).sort();
  const error = /^ERROR .*/m.exec(rows)?.[0] ?? "";
  return {
    secured: loggedIn.trim() === "1" && hasDonorPrivileges === "1" && hasDesiredPasswords,
    ...(isLockoutError(error) && { keptOut: error }),
    ...(accounts.length > 0 && { accounts: sha256(onAllMembers.join("\n")).slice(0, 12) }),
  };
}

/**
 * Returns the text of a client options file for logging in, by default as the administrator. The client runs on the member, but
 * connects over TCP with TLS and a password, as a remote client would.
 */
export const administratorClientOptions = (guest: GaleraGuest, password: string, user = "root"): string =>
  [
    "[client]",
    `user=${escapeMariadbValue(user)}`,
    `password=${escapeMariadbValue(password)}`,
    "host=127.0.0.1",
    `ssl-ca=${certificateDirectory}/ca.pem`,
    "connect-timeout=5",
    `init-command=${escapeMariadbValue(guest.vendor.sessionStart)}`,
    "",
  ].join("\n");

/** One of a user's authentication methods, as the server stores it. */
interface AuthMethod {
  plugin?: string;
  authentication_string?: string;
}

/**
 * Parses a user's JSON from `mysql.global_priv`, and returns one string for each authentication method. The string is
 * the password hash for `mysql_native_password`, and the plugin's name for any other plugin.
 */
export function parseAuthMethods(privilegesJson: string): string[] {
  if (privilegesJson.trim() === "") return [];
  const { auth_or: others = [], ...primary }: AuthMethod & { auth_or?: AuthMethod[] } = JSON.parse(privilegesJson);
  return [primary, ...others].flatMap(({ plugin, authentication_string: hash }) => {
    // An empty entry in `auth_or` is a placeholder for the primary method. It remains after the others are removed.
    if (plugin === undefined) return [];
    return [plugin === "mysql_native_password" ? String(hash) : plugin];
  });
}

/**
 * Returns the hash that MariaDB stores for a password. Account statements are replicated and written to disk, so they
 * contain this hash instead of the password.
 */
export function nativePasswordHash(password: string): string {
  const sha1 = (data: string | Buffer) => createHash("sha1").update(data).digest();
  return `*${sha1(sha1(password)).toString("hex").toUpperCase()}`;
}

export const lockoutErrorNumbers = [1044, 1045, 1130, 1142, 1227, 1524, 1698, 4151];

/**
 * Checks whether an SQL error means that root can no longer log in or has lost its privileges. Restoring a full dump
 * can cause this, because it replaces all accounts. The check matches error numbers, because `lc_messages` can
 * translate the messages.
 */
export const isLockoutError = (errorText: string): boolean =>
  new RegExp(`ERROR (${lockoutErrorNumbers.join("|")})\\b`).test(errorText);

/**
 * Checks whether root@localhost is locked out, by reading the table of accounts. Reading the cluster status would prove
 * nothing, because every account may read it.
 */
export async function isRootLockedOut(guest: GaleraGuest): Promise<boolean> {
  const statements = `SET SESSION wsrep_dirty_reads = ON; SELECT User FROM ${guest.vendor.users} LIMIT 0`;
  return isLockoutError(
    await guest.probe(`${rootSqlClientCommand(guest)} --connect-timeout=2 -e "${statements}" 2>&1 || true`),
  );
}

/**
 * Returns the names of the accounts on a member. With `waitForReplication`, it first waits until the member has applied
 * all earlier writes, which can take long if the member lags.
 */
export async function listAccounts(guest: GaleraGuest, waitForReplication = false): Promise<string[]> {
  const wait = waitForReplication ? "SET SESSION wsrep_sync_wait = 1; " : "";
  const output = await guest.probe(
    `${rootSqlClientCommand(guest)} --connect-timeout=5 --raw`,
    `${wait}${allAccountsQuery}`,
  );
  return output.split("\n").filter(Boolean);
}
