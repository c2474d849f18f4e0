import type { Writable } from "node:stream";
import { datastoreByName } from "../provider/datastores";
import { sh } from "../provider/guest/shell";
import type { Outputs } from "../provider/document/inputs";
import { findClusterOfMember, connectToStoredCluster } from "./stack";

export interface PrintLogsOptions {
  /** The number of most recent lines to print. */
  lines: number;
  /** Whether to keep printing new lines until Ctrl-C. */
  follow?: boolean;
  to: Writable;
}

/** Prints the systemd journal of a member's database. Returns true if the user stopped it with Ctrl-C. */
export async function printDatabaseLogs(
  clusters: Outputs[],
  member: string,
  { lines, follow, to }: PrintLogsOptions,
  log: (line: string) => void,
): Promise<boolean> {
  const state = findClusterOfMember(clusters, member);
  const { guests, cluster } = connectToStoredCluster(state, log);
  const controller = new AbortController();
  const abort = () => controller.abort();
  try {
    await guests.reach(member);
    process.once("SIGINT", abort);
    const { unit } = datastoreByName(state.datastore).requirements(cluster.spec.options, member);
    const options = [`--unit=${unit}`, `--lines=${lines}`];
    if (follow) options.push("--follow");
    await guests.follow(member, sh`journalctl --quiet --no-pager ${options}`, to, controller.signal);
    return controller.signal.aborted;
  } finally {
    process.removeListener("SIGINT", abort);
    await guests.close();
  }
}
