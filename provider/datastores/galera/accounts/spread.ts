import type { Guest } from "../../../guest/guest";
import { changeAccounts } from "./grants";
import { accountsIn, apartFile } from "./logins";
import { clientOn, quote } from "../sql";

/**
 * Makes accounts that only some members have on all of them. Statements on accounts are replicated, and the tables of
 * accounts are not: so these are made once more by statements, on a member that has them. What cannot be made so is
 * said, and not tried again.
 */
export async function spreadAccounts(guests: Guest[]): Promise<void> {
  const lists = await Promise.all(guests.map((guest) => accountsIn(guest)));
  const onSome = onSomeOnly(lists);
  if (onSome.length === 0) return;
  for (const [index, guest] of guests.entries()) {
    const isFirstOf = (who: string) => lists.findIndex((list) => list.includes(who)) === index;
    await spreadFrom(guest, onSome.filter(isFirstOf));
  }
  const apart = onSomeOnly(await Promise.all(guests.map((guest) => accountsIn(guest, true))));
  if (apart.length === 0) return;
  guests[0]!.log(
    `accounts that could not be made on all members: ${apart.join(", ")}. If they log in by a plugin, load it on all members with \`plugin_load_add\` in \`configuration\`; then make them with CREATE OR REPLACE USER on one member`,
  );
  await Promise.all(guests.map((guest) => guest.write(apartFile, `${apart.join("\n")}\n`)));
}

/** Makes accounts of one member on all. One that was dropped meanwhile is not brought back. */
async function spreadFrom(guest: Guest, onSome: string[]): Promise<void> {
  const present = onSome.length === 0 ? [] : await accountsIn(guest, true);
  const accounts = onSome.filter((who) => present.includes(who));
  if (accounts.length === 0) return;
  guest.log(`accounts that only it has come to all members: ${accounts.join(", ")}`);
  for (const why of await changeAccounts(guest, [], await statementsOf(guest, accounts)))
    guest.log(`not all that these accounts may do came along: ${why}. Grant it once more`);
}

/** Those that are in one list at least, and not in all. */
const onSomeOnly = (lists: string[][]): string[] =>
  [...new Set(lists.flat())].filter((who) => lists.some((list) => !list.includes(who)));

/** An account as statements name it. */
interface Account {
  isUser: boolean;
  name: string;
}

/**
 * Reads an account from the server's own list, which has users as `'name'@'host'` and escapes nothing. None where a
 * name has a line break, and so is no line of the list.
 */
function accountIn(line: string): Account[] {
  const [, user, host] = /^'(.*)'@'([^']*)'$/.exec(line) ?? [];
  if (user !== undefined && host !== undefined) return [{ isUser: true, name: `${quote(user)}@${quote(host)}` }];
  if (line.includes("'")) return [];
  const role = line.replaceAll("`", "``");
  return [{ isUser: false, name: `\`${role}\`` }];
}

/** The statements that make accounts with all that they may do, as the server itself says them. */
async function statementsOf(guest: Guest, lines: string[]): Promise<string[]> {
  const accounts = lines.flatMap(accountIn);
  const users = accounts.filter(({ isUser }) => isUser);
  const roles = accounts.filter(({ isUser }) => !isUser);
  const questions = [
    ...users.map(({ name }) => `SHOW CREATE USER ${name}`),
    ...accounts.map(({ name }) => `SHOW GRANTS FOR ${name}`),
  ];
  const answer = await guest.probe(
    `${clientOn(guest)} --connect-timeout=5 --raw --force 2>/dev/null || true`,
    questions.join(";\n"),
  );
  const statements = answer.split("\n").filter(Boolean);
  const makesUser = (statement: string) => statement.startsWith("CREATE USER");
  return [
    ...roles.map(({ name }) => `CREATE ROLE IF NOT EXISTS ${name}`),
    ...statements.filter(makesUser).map((line) => line.replace("CREATE USER", "CREATE USER IF NOT EXISTS")),
    ...statements.filter((line) => !makesUser(line)),
  ];
}
