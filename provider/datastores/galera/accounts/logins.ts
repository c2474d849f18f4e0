import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { sh } from "../../../guest/shell";
import { escapeMariadbValue } from "../../../member/template";
import type { RunContext } from "../../../member/runContext";
import { certificateDirectory, sha256 } from "../settings/configuration";
import { rootClientCommand } from "../sql";
import type { GaleraGuest } from "../guest";

export type Passwords = RunContext<unknown>["passwords"];

/** The observed state of a member's accounts: the ones that clients and state transfers need, and any others. */
export interface AccountStatus {
  /**
   * True if the administrator can log in over TLS with the current password, as the stack outputs promise, the server
   * stores exactly the desired passwords, and the state transfer account has the privileges that a donor needs.
   */
  secured: boolean;
  /** The error that root@localhost gets when it is not allowed to read the accounts. */
  keptOut?: string;
  /**
   * A hash of the names of all accounts. It can differ between members: MariaDB replicates account statements but not
   * the account tables, so a restored dump fills those tables on one member only.
   */
  accounts?: string;
}

/**
 * The privileges that `mysql@localhost` needs to copy a donor's data, as bits of `access`: RELOAD, PROCESS, LOCK
 * TABLES, BINLOG MONITOR and CONNECTION ADMIN. Without CONNECTION ADMIN, the account would have to run `init_connect`
 * like any client. If it lacked the privileges for that, every full state transfer would fail.
 */
const donorPrivileges = 2 ** 6 + 2 ** 8 + 2 ** 17 + 2 ** 20 + 2 ** 32;

/**
 * A query for all users that the server allows to log in, and all roles except `PUBLIC`, which cannot be created with a
 * statement.
 */
const allAccountsQuery =
  "SELECT DISTINCT GRANTEE AS who FROM information_schema.USER_PRIVILEGES UNION SELECT User FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.is_role') = 1 AND User <> 'PUBLIC'";

/**
 * The file that lists accounts which exist on only some members and could not be created on the others. These accounts
 * are ignored when members are compared.
 */
export const ignoredAccountsFile = `${certificateDirectory}/accounts-apart`;

/** The queries that inspect the accounts. Outside the cluster, a member can read its tables only with dirty reads. */
const accountQueries = `SET SESSION wsrep_dirty_reads = ON;
SELECT 'administrator', Priv FROM mysql.global_priv WHERE User = 'root' AND Host = '%';
SELECT 'copies', 1 FROM mysql.global_priv WHERE User = 'mysql' AND Host = 'localhost' AND JSON_VALUE(Priv, '$.plugin') = 'unix_socket' AND IFNULL(JSON_VALUE(Priv, '$.account_locked'), 0) = 0 AND CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & ${donorPrivileges} = ${donorPrivileges};
SELECT 'accounts', who FROM (${allAccountsQuery}) AS everybody`;

const statements = sh`-e ${accountQueries}`;
const observeAccountsScript = (
  guest: GaleraGuest,
): string => `${rootClientCommand(guest)} --connect-timeout=5 --raw ${statements} 2>&1 </dev/null || true
echo ---
${guest.vendor.client} --defaults-file=/dev/stdin ${guest.vendor.verify} --batch --skip-column-names -e 'SELECT 1' 2>/dev/null || true
echo ---
cat ${ignoredAccountsFile} 2>/dev/null || true`;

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

/** Returns an options file with which a local client logs in as the administrator, the way a remote client does. */
export const administratorClientOptions = (guest: GaleraGuest, password: string): string =>
  [
    "[client]",
    "user=root",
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
 * Returns a user's authentication methods: a password hash, or the name of another plugin, for each. When a user has
 * several methods, an empty entry in `auth_or` stands for the primary one. That entry remains after the other methods
 * are removed.
 */
function parseAuthMethods(privilegesJson: string): string[] {
  if (privilegesJson.trim() === "") return [];
  const { auth_or: others = [], ...primary }: AuthMethod & { auth_or?: AuthMethod[] } = JSON.parse(privilegesJson);
  return [primary, ...others].flatMap(({ plugin, authentication_string: hash }) => {
    if (plugin === undefined) return [];
    return [plugin === "mysql_native_password" ? String(hash) : plugin];
  });
}

/**
 * Returns the hash that MariaDB stores for a password. Statements contain the hash instead of the password, because
 * they are replicated and written to disk.
 */
export function nativePasswordHash(password: string): string {
  const sha1 = (data: string | Buffer) => createHash("sha1").update(data).digest();
  return `*${sha1(sha1(password)).toString("hex").toUpperCase()}`;
}

/**
 * Checks whether an error says that the administrator can no longer log in or has lost its privileges. This happens
 * when a full dump is restored, which replaces all accounts. The check uses error numbers, because the messages can be
 * in any language (`lc_messages`).
 */
export const isLockoutError = (errorText: string): boolean =>
  /ERROR (1044|1045|1130|1142|1227|1524|1698|4151)\b/.test(errorText);

/**
 * Checks whether root@localhost is locked out, by reading the table of accounts. Reading the cluster status would prove
 * nothing, because every account may read it.
 */
export async function isRootLockedOut(guest: GaleraGuest): Promise<boolean> {
  const statements = `SET SESSION wsrep_dirty_reads = ON; SELECT User FROM ${guest.vendor.users} LIMIT 0`;
  return isLockoutError(
    await guest.probe(`${rootClientCommand(guest)} --connect-timeout=2 -e "${statements}" 2>&1 || true`),
  );
}

/**
 * Returns the names of the accounts on a member. With `waitForReplication`, it first waits until the member has applied
 * all earlier writes, which can take long if the member lags.
 */
export async function listAccounts(guest: GaleraGuest, waitForReplication = false): Promise<string[]> {
  const wait = waitForReplication ? "SET SESSION wsrep_sync_wait = 1; " : "";
  const output = await guest.probe(
    `${rootClientCommand(guest)} --connect-timeout=5 --raw`,
    `${wait}${allAccountsQuery}`,
  );
  return output.split("\n").filter(Boolean);
}
