import type { Writable } from "node:stream";
import { datastoreByName } from "../provider/datastores";
import { sh } from "../provider/guest/shell";
import type { Outputs } from "../provider/document/inputs";
import { findClusterOfMember, connectToCluster } from "./stack";

export interface JournalOptions {
  /** The number of most recent lines to print. */
  lines: number;
  /** Whether to keep printing new lines until Ctrl-C. */
  follow?: boolean;
  to: Writable;
}

/** Prints the systemd journal of a member's database. Returns true if the user stopped it with Ctrl-C. */
export async function printJournal(
  clusters: Outputs[],
  member: string,
  { lines, follow, to }: JournalOptions,
  log: (line: string) => void,
): Promise<boolean> {
  const state = findClusterOfMember(clusters, member);
  const { guests, cluster } = connectToCluster(state, log);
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
