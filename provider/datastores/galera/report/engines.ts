import type { Guest } from "../../../guest/guest";
import { clientOn } from "../sql";
import { vendorOf } from "../vendors/vendor";

/**
 * Engines of tables that keep their rows, and of which Galera gives the other members none: unless `wsrep_mode` has it
 * do so, for the first two.
 */
const engines = ["MyISAM", "Aria", "ARCHIVE", "CSV", "ROCKSDB"];

const engineList = engines.map((engine) => `'${engine}'`).join(", ");

/** How many tables are looked into at most. */
const most = 50;

const question = `CONCAT('(SELECT ', QUOTE(CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', ENGINE, ')')), ' FROM \`', REPLACE(TABLE_SCHEMA, '\`', '\`\`'), '\`.\`', REPLACE(TABLE_NAME, '\`', '\`\`'), '\` LIMIT 1)')
FROM information_schema.TABLES WHERE ENGINE IN (${engineList}) AND TABLE_SCHEMA NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys')`;

/**
 * The statements that answer a table's name if it has a row. To count the rows of all tables would open each of them.
 */
const candidatesOn = (guest: Guest): string =>
  vendorOf(guest).name === "percona"
    ? `SELECT /*+ MAX_EXECUTION_TIME(5000) */ ${question} LIMIT ${most}`
    : `SET STATEMENT max_statement_time = 5 FOR SELECT ${question}
AND NOT FIND_IN_SET(CONCAT('REPLICATE_', ENGINE), @@GLOBAL.wsrep_mode) LIMIT ${most}`;

/** The tables of which a member has rows that it gives to no other. */
export async function ownRows(guest: Guest): Promise<string[]> {
  const linesOf = async (statement: string) =>
    (await guest.probe(`${clientOn(guest)} --connect-timeout=5 --raw`, statement)).split("\n").filter(Boolean);
  const selects = await linesOf(candidatesOn(guest));
  return selects.length === 0 ? [] : (await linesOf(selects.join(" UNION "))).sort();
}
