import type { ProgressCounters } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { runQueries } from "./vsql";

/**
 * Returns a function that measures the progress of a rebalance. Vertica first separates a table's rows by their new
 * node, and then transfers them.
 */
export const rebalanceProgress = (guest: Guest) => async (): Promise<ProgressCounters> => {
  const query =
    "SELECT sum(separated_bytes), sum(transferred_bytes), sum(to_transfer_bytes) FROM rebalance_table_status WHERE is_latest";
  const { rows } = await runQueries(guest, { rows: query }).catch(() => ({ rows: [] }));
  const [separated = 0, moved = 0, left = 0] = (rows[0] ?? []).map((bytes) => Number(bytes) / 2 ** 20);
  return {
    "MiB separated": Math.floor(separated),
    "MiB moved": Math.floor(moved),
    "MiB to move in total": Math.ceil(moved + left),
  };
};
