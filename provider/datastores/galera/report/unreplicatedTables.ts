import { rootSqlClientCommand } from "../sql";
import type { GaleraGuest } from "../guest";

/**
 * The persistent storage engines that Galera does not replicate. `wsrep_mode` can turn on replication for MyISAM and
 * Aria.
 */
const unreplicatedEngines = ["MyISAM", "Aria", "ARCHIVE", "CSV", "ROCKSDB"];

const engineList = unreplicatedEngines.map((engine) => `'${engine}'`).join(", ");

/** The maximum number of tables to inspect. */
const maxTables = 50;

const selectGenerator = `CONCAT('(SELECT ', QUOTE(CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', ENGINE, ')')), ' FROM \`', REPLACE(TABLE_SCHEMA, '\`', '\`\`'), '\`.\`', REPLACE(TABLE_NAME, '\`', '\`\`'), '\` LIMIT 1)')
FROM information_schema.TABLES WHERE ENGINE IN (${engineList}) AND TABLE_SCHEMA NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys')`;

/**
 * Returns a query that generates one SELECT statement for each unreplicated table. Each statement returns the table's
 * name if the table has a row.
 *
 * The row counts in information_schema are not used, because reading them would open every table.
 */
const candidateTablesQuery = (guest: GaleraGuest): string =>
  guest.vendor.name === "percona"
    ? `SELECT /*+ MAX_EXECUTION_TIME(5000) */ ${selectGenerator} LIMIT ${maxTables}`
    : `SET STATEMENT max_statement_time = 5 FOR SELECT ${selectGenerator}
AND NOT FIND_IN_SET(CONCAT('REPLICATE_', ENGINE), @@GLOBAL.wsrep_mode) LIMIT ${maxTables}`;

/** Returns the tables on a member that have rows and are not replicated. */
export async function findUnreplicatedTables(guest: GaleraGuest): Promise<string[]> {
  const queryLines = async (statement: string) =>
    (await guest.probe(`${rootSqlClientCommand(guest)} --connect-timeout=5 --raw`, statement))
      .split("\n")
      .filter(Boolean);
  const selects = await queryLines(candidateTablesQuery(guest));
  return selects.length === 0 ? [] : (await queryLines(selects.join(" UNION "))).sort();
}
