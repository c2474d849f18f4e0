import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { databaseName, adminUser } from "./layout";

/** The prefix that runs a command as Vertica's administrator. */
export const dbadminCommandPrefix = ["runuser", "-u", adminUser, "--"];

/**
 * The `vsql` command line that connects to the local node as `dbadmin`. It has no password, because `vsql` cannot read
 * one from standard input. The database trusts local `dbadmin` logins instead.
 */
export const vsqlCommand = [
  ...dbadminCommandPrefix,
  "/opt/vertica/bin/vsql",
  "-X",
  "-d",
  databaseName,
  "-v",
  "ON_ERROR_STOP=on",
];

const tabSeparatedClient = sh`cd /; ${vsqlCommand} -q -A -t -F ${"\t"}`;
const scriptOf = (statements: string[]): string => statements.map((statement) => `${statement};\n`).join("");

/** Quotes a string as an SQL literal. */
export const sqlLiteral = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** Runs several queries in one session. Returns the rows of each query under that query's key. */
export async function runQueries<Key extends string>(
  guest: Guest,
  queries: Record<Key, string>,
): Promise<Record<Key, string[][]>> {
  const keys = Object.keys(queries) as Key[];
  const tagged = keys.map((key) => queries[key].replace(/^SELECT /, `SELECT '${key}', `));
  const rows = (await guest.probe(tabSeparatedClient, scriptOf(tagged))).split("\n").map((line) => line.split("\t"));
  const rowsOf = (key: Key) => rows.flatMap(([tag, ...row]) => (tag === key ? [row] : []));
  return Object.fromEntries(keys.map((key) => [key, rowsOf(key)])) as Record<Key, string[][]>;
}

/** Runs SQL statements on a node, stopping at the first error. Returns their output. */
export const executeStatements = (guest: Guest, statements: string[]): Promise<string> =>
  guest.run(tabSeparatedClient, scriptOf(statements));
