import { runAccountStatements } from "./grants";
import { listAccounts, unreplicatedAccountsFile } from "./logins";
import { rootSqlClientCommand, quoteSqlString } from "../sql";
import type { GaleraGuest } from "../guest";

/**
 * Finds accounts that exist on only some members, and creates them on all members. Accounts that cannot be created are
 * logged and not retried.
 *
 * Galera does not replicate the account tables, but it does replicate `CREATE USER` and `GRANT`. So this function runs
 * those statements on a member that already has the account, and Galera repeats them on the other members.
 */
export async function replicateMissingAccounts(guests: GaleraGuest[]): Promise<void> {
  const lists = await Promise.all(guests.map((guest) => listAccounts(guest)));
  const partialAccounts = missingFromSome(lists);
  if (partialAccounts.length === 0) return;
  for (const [index, guest] of guests.entries()) {
    const isFirstHolder = (account: string) => lists.findIndex((list) => list.includes(account)) === index;
    await replicateAccountsFrom(guest, partialAccounts.filter(isFirstHolder));
  }
  const unreplicated = missingFromSome(await Promise.all(guests.map((guest) => listAccounts(guest, true))));
  if (unreplicated.length === 0) return;
  guests[0]!.log(
    `cannot create these accounts on all members: ${unreplicated.join(", ")}. If they use an authentication plugin, load it on all members with \`plugin_load_add\` in \`configuration\`. Then run CREATE OR REPLACE USER for them on one member`,
  );
  await Promise.all(guests.map((guest) => guest.write(unreplicatedAccountsFile, `${unreplicated.join("\n")}\n`)));
}

/** Copies accounts from one member to all others. Skips accounts that have been dropped in the meantime. */
async function replicateAccountsFrom(guest: GaleraGuest, partialAccounts: string[]): Promise<void> {
  const existing = partialAccounts.length === 0 ? [] : await listAccounts(guest, true);
  const accounts = partialAccounts.filter((account) => existing.includes(account));
  if (accounts.length === 0) return;
  guest.log(`copying accounts from this member to the members that lack them: ${accounts.join(", ")}`);
  for (const error of await runAccountStatements(guest, [], await dumpAccounts(guest, accounts)))
    guest.log(`cannot copy some privileges of these accounts: ${error}. Grant them again`);
}

/** Returns the accounts that are in at least one list, but not in all of them. */
const missingFromSome = (lists: string[][]): string[] =>
  [...new Set(lists.flat())].filter((account) => lists.some((list) => !list.includes(account)));

/** A user or a role, with its name quoted for SQL. */
interface Account {
  isUser: boolean;
  name: string;
}

/**
 * Parses one line of the server's account list, which shows users as `'name'@'host'` without escaping. Returns an empty
 * array if the line is only a fragment of a name that contains a line break.
 */
function parseAccount(line: string): Account[] {
  const [, user, host] = /^'(.*)'@'([^']*)'$/.exec(line) ?? [];
  if (user !== undefined && host !== undefined)
    return [{ isUser: true, name: `${quoteSqlString(user)}@${quoteSqlString(host)}` }];
  if (line.includes("'")) return [];
  const role = line.replaceAll("`", "``");
  return [{ isUser: false, name: `\`${role}\`` }];
}

/** Returns the statements that recreate accounts and their privileges, as the server prints them. */
async function dumpAccounts(guest: GaleraGuest, lines: string[]): Promise<string[]> {
  const accounts = lines.flatMap(parseAccount);
  const users = accounts.filter(({ isUser }) => isUser);
  const roles = accounts.filter(({ isUser }) => !isUser);
  const queries = [
    ...users.map(({ name }) => `SHOW CREATE USER ${name}`),
    ...accounts.map(({ name }) => `SHOW GRANTS FOR ${name}`),
  ];
  const output = await guest.probe(
    `${rootSqlClientCommand(guest)} --connect-timeout=5 --raw --force 2>/dev/null || true`,
    queries.join(";\n"),
  );
  const statements = output.split("\n").filter(Boolean);
  const createsUser = (statement: string) => statement.startsWith("CREATE USER");
  return [
    ...roles.map(({ name }) => `CREATE ROLE IF NOT EXISTS ${name}`),
    ...statements.filter(createsUser).map((line) => line.replace("CREATE USER", "CREATE USER IF NOT EXISTS")),
    ...statements.filter((line) => !createsUser(line)),
  ];
}
