import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { cnf } from "../../../member/template";
import type { RunContext } from "../../../member/runContext";
import { certificates, sha256 } from "../settings/configuration";
import { clientOn } from "../sql";
import { vendorOf } from "../vendors/vendor";

export type Passwords = RunContext<unknown>["passwords"];

/** What is seen of a member's accounts: those that state transfers and clients need, and which there are beside them. */
export interface Accounts {
  /**
   * The administrator logs in over TLS with the present password, as the outputs promise; the server keeps these
   * passwords and no others; and a donor may copy its data.
   */
  secured: boolean;
  /** Why root on the guest itself may not read them. */
  keptOut?: string;
  /**
   * Names who may log in at all. Members may differ: MariaDB replicates statements on accounts, and not the tables of
   * accounts, which a restored dump fills on one member alone.
   */
  accounts?: string;
}

/**
 * What `mysql@localhost` needs to copy a donor's data, as bits of `access`: RELOAD, PROCESS, LOCK TABLES, BINLOG
 * MONITOR and CONNECTION ADMIN. Without the last it would have to do what `init_connect` has each client do, and may
 * have no right to: then nobody ever gets all data.
 */
const toCopy = 2 ** 6 + 2 ** 8 + 2 ** 17 + 2 ** 20 + 2 ** 32;

/**
 * Selects all users that may log in, as the server itself counts them, and all roles but `PUBLIC`, which no statement
 * makes.
 */
const everybody =
  "SELECT DISTINCT GRANTEE AS who FROM information_schema.USER_PRIVILEGES UNION SELECT User FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.is_role') = 1 AND User <> 'PUBLIC'";

/**
 * A file that names accounts which only some members have, and which could not be made on the others. They do not count
 * as a difference any more.
 */
export const apartFile = `${certificates}/accounts-apart`;

/** A member outside of the cluster reads its own tables only with dirty reads. */
const lookAtAccounts = `SET SESSION wsrep_dirty_reads = ON;
SELECT 'administrator', Priv FROM mysql.global_priv WHERE User = 'root' AND Host = '%';
SELECT 'copies', 1 FROM mysql.global_priv WHERE User = 'mysql' AND Host = 'localhost' AND JSON_VALUE(Priv, '$.plugin') = 'unix_socket' AND IFNULL(JSON_VALUE(Priv, '$.account_locked'), 0) = 0 AND CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & ${toCopy} = ${toCopy};
SELECT 'accounts', who FROM (${everybody}) AS everybody`;

const statements = sh`-e ${lookAtAccounts}`;
const lookOn = (
  guest: Guest,
): string => `${clientOn(guest)} --connect-timeout=5 --raw ${statements} 2>&1 </dev/null || true
echo ---
${vendorOf(guest).client} --defaults-file=/dev/stdin ${vendorOf(guest).verify} --batch --skip-column-names -e 'SELECT 1' 2>/dev/null || true
echo ---
cat ${apartFile} 2>/dev/null || true`;

/** Looks at the accounts of a member that runs. Whether the administrator gets in is tried. */
export async function accountsOf(guest: Guest, passwords: Passwords): Promise<Accounts> {
  const answer = await guest.probe(lookOn(guest), asAdministrator(guest, passwords[0]));
  const [rows = "", loggedIn = "", apart = ""] = answer.split(/^---\n/m);
  const valuesOf = (key: string) =>
    [...rows.matchAll(new RegExp(`^${key}\t(.*)$`, "gm"))].map(([, value = ""]) => value);
  const [administrator = ""] = valuesOf("administrator");
  const [mayCopy] = valuesOf("copies");
  const accounts = valuesOf("accounts");
  const isAsWanted = isDeepStrictEqual(waysIn(administrator).sort(), passwords.map(storedAs).sort());
  const onAllMembers = accounts.filter((who) => !apart.split("\n").includes(who)).sort();
  const error = /^ERROR .*/m.exec(rows)?.[0] ?? "";
  return {
    secured: loggedIn.trim() === "1" && mayCopy === "1" && isAsWanted,
    ...(saysLockedOut(error) && { keptOut: error }),
    ...(accounts.length > 0 && { accounts: sha256(onAllMembers.join("\n")).slice(0, 12) }),
  };
}

/** An options file by which a client on the guest logs in as clients elsewhere do. */
export const asAdministrator = (guest: Guest, password: string): string =>
  [
    "[client]",
    "user=root",
    `password=${cnf(password)}`,
    "host=127.0.0.1",
    `ssl-ca=${certificates}/ca.pem`,
    "connect-timeout=5",
    `init-command=${cnf(vendorOf(guest).sessionStart)}`,
    "",
  ].join("\n");

/** One way to log in, as the server keeps it of a user. */
interface Way {
  plugin?: string;
  authentication_string?: string;
}

/**
 * Each way to log in that the server keeps of a user: the hash of a password, or the name of another plugin. Where there
 * are several, an empty one stands for the user's own; it stays when the others are gone.
 */
function waysIn(priv: string): string[] {
  if (priv.trim() === "") return [];
  const { auth_or: others = [], ...own }: Way & { auth_or?: Way[] } = JSON.parse(priv);
  return [own, ...others].flatMap(({ plugin, authentication_string: hash }) => {
    if (plugin === undefined) return [];
    return [plugin === "mysql_native_password" ? String(hash) : plugin];
  });
}

/** The hash that MariaDB keeps of a password. Statements have it, for they are replicated, and lie on disks. */
export function storedAs(password: string): string {
  const sha1 = (data: string | Buffer) => createHash("sha1").update(data).digest();
  return `*${sha1(sha1(password)).toString("hex").toUpperCase()}`;
}

/**
 * Whether a server says that it lets its administrator in no more, or do nothing: a dump that is restored whole takes
 * the place of all accounts. It goes by the numbers of the errors, for their words may be of any language
 * (`lc_messages`).
 */
export const saysLockedOut = (why: string): boolean => /ERROR (1044|1045|1130|1142|1227|1524|1698|4151)\b/.test(why);

/** Whether root on the guest may not even read who has an account. The view of the cluster would not do: all may read it. */
export async function keepsRootOut(guest: Guest): Promise<boolean> {
  const statements = `SET SESSION wsrep_dirty_reads = ON; SELECT User FROM ${vendorOf(guest).users} LIMIT 0`;
  return saysLockedOut(await guest.probe(`${clientOn(guest)} --connect-timeout=2 -e "${statements}" 2>&1 || true`));
}

/**
 * Names who may log in at a member. `latest` waits until it has done all that others did before, which takes long where
 * it is behind.
 */
export async function accountsIn(guest: Guest, latest = false): Promise<string[]> {
  const wait = latest ? "SET SESSION wsrep_sync_wait = 1; " : "";
  const answer = await guest.probe(`${clientOn(guest)} --connect-timeout=5 --raw`, `${wait}${everybody}`);
  return answer.split("\n").filter(Boolean);
}
