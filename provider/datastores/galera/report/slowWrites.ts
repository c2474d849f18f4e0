import { querySqlAsRoot } from "../sql";
import type { GaleraGuest } from "../guest";

/** A replicated write that a member is still applying, and that blocks all later writes. */
export interface SlowWrite {
  seconds: number;
  /** The number of rows that the write has changed so far. */
  rows: number;
  /** The start of the SQL statement, without any values, because they may be secret. */
  statement: string;
}

/** A write is reported as slow once it has run for this many seconds. */
const slowWriteSeconds = 10;

/**
 * Returns the longest-running replicated write on a member, if it has taken at least `minSeconds`. The usual cause of a
 * slow write is a table without a primary key, where every changed row needs a full table scan.
 */
export async function findSlowWrite(guest: GaleraGuest, minSeconds = slowWriteSeconds): Promise<SlowWrite | undefined> {
  const rows = await querySqlAsRoot(
    guest,
    `SELECT TIMESTAMPDIFF(SECOND, trx_started, NOW()) AS seconds, trx_rows_modified, REPLACE(LEFT(IFNULL(INFO, ''), 200), '\\n', ' ')
FROM information_schema.INNODB_TRX JOIN information_schema.PROCESSLIST ON ID = trx_mysql_thread_id WHERE USER = 'system user' HAVING seconds >= ${minSeconds} ORDER BY seconds DESC LIMIT 1`,
  );
  const [seconds = "", changed, info = ""] = rows.trimEnd().split("\t");
  return seconds === ""
    ? undefined
    : { seconds: Number(seconds), rows: Number(changed), statement: statementWithoutValues(info) };
}

/** Returns the start of a statement, up to where its first value could appear, because values may be secret. */
export function statementWithoutValues(statement: string): string {
  const [prefix = ""] = /^(?:[A-Za-z_][\w.$]*|`[^`]*`|[\s.,])*/.exec(statement.replace(/\/\*.*?\*\//g, " ")) ?? [];
  return (
    prefix
      .replace(/\s+/g, " ")
      .replace(/ (SET|VALUES|WHERE) .*$/i, "")
      .trim()
      .slice(0, 80) || "a write"
  );
}

/** Describes a slow write for the status report. */
export const describeSlowWrite = (name: string, { seconds, statement }: SlowWrite): string =>
  `${name} has been applying \`${statement}\` for ${seconds} s, which blocks later writes. Large changes to a table without a primary key are slow on every member`;
