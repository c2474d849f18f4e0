import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { database, dba } from "./places";

/** The words before a command that make it run as Vertica's administrator. */
export const asDba = ["runuser", "-u", dba, "--"];

/** Vertica's client, logged in to the node of this guest. Local logins need no password: `vsql` takes none by its input. */
export const vsql = [...asDba, "/opt/vertica/bin/vsql", "-X", "-d", database, "-v", "ON_ERROR_STOP=on"];

const terse = sh`cd /; ${vsql} -q -A -t -F ${"\t"}`;
const scriptOf = (statements: string[]): string => statements.map((statement) => `${statement};\n`).join("");

/** A text as SQL has it. */
export const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** The rows of each query, by the key that it was given under. One login serves all. */
export async function ask<Key extends string>(
  guest: Guest,
  queries: Record<Key, string>,
): Promise<Record<Key, string[][]>> {
  const keys = Object.keys(queries) as Key[];
  const tagged = keys.map((key) => queries[key].replace(/^SELECT /, `SELECT '${key}', `));
  const rows = (await guest.probe(terse, scriptOf(tagged))).split("\n").map((line) => line.split("\t"));
  const rowsOf = (key: Key) => rows.flatMap(([tag, ...row]) => (tag === key ? [row] : []));
  return Object.fromEntries(keys.map((key) => [key, rowsOf(key)])) as Record<Key, string[][]>;
}

/** Has a node do statements, up to the first that fails. Returns what they print. */
export const execute = (guest: Guest, statements: string[]): Promise<string> => guest.run(terse, scriptOf(statements));
