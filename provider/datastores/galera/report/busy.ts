import type { Guest } from "../../../guest/guest";
import { query } from "../sql";

/** A write of another member that one still applies, while all later ones wait behind it. */
export interface BusyWrite {
  seconds: number;
  /** How many rows it has changed so far. */
  rows: number;
  /** The statement without its values. */
  statement: string;
}

/** From so many seconds on a write is long: shorter ones are part of any work. */
const longSeconds = 10;

/**
 * The write that a member applies for longest, if that is long: each row of a table without a primary key is looked for
 * in the whole table.
 */
export async function busyWrite(guest: Guest, least = longSeconds): Promise<BusyWrite | undefined> {
  const rows = await query(
    guest,
    `SELECT TIMESTAMPDIFF(SECOND, trx_started, NOW()) AS seconds, trx_rows_modified, REPLACE(LEFT(IFNULL(INFO, ''), 200), '\\n', ' ')
FROM information_schema.INNODB_TRX JOIN information_schema.PROCESSLIST ON ID = trx_mysql_thread_id WHERE USER = 'system user' HAVING seconds >= ${least} ORDER BY seconds DESC LIMIT 1`,
  );
  const [seconds = "", changed, info = ""] = rows.trimEnd().split("\t");
  return seconds === "" ? undefined : { seconds: Number(seconds), rows: Number(changed), statement: firstWords(info) };
}

/** The words of a statement up to where its first value may stand: that may be secret. */
export function firstWords(statement: string): string {
  const [words = ""] = /^(?:[A-Za-z_][\w.$]*|`[^`]*`|[\s.,])*/.exec(statement.replace(/\/\*.*?\*\//g, " ")) ?? [];
  return (
    words
      .replace(/\s+/g, " ")
      .replace(/ (SET|VALUES|WHERE) .*$/i, "")
      .trim()
      .slice(0, 80) || "a write"
  );
}

/** What a person is told of such a write. */
export const wordsOf = (name: string, { seconds, statement }: BusyWrite): string =>
  `${name} has applied \`${statement}\` for ${seconds} s, and later writes wait behind it: a large change of a table without a primary key takes long on each member`;
