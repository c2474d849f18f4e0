import type { Writable } from "node:stream";
import { byName } from "../provider/datastores";
import { sh } from "../provider/guest/shell";
import type { Outputs } from "../provider/document/inputs";
import { clusterOf, reached } from "./stack";

export interface Journal {
  /** The number of most recent lines to print. */
  lines: number;
  /** Whether to keep printing new lines until Ctrl-C. */
  follow?: boolean;
  to: Writable;
}

/** Prints the systemd journal of a member's database. Returns whether Ctrl-C interrupted it. */
export async function logs(
  clusters: Outputs[],
  member: string,
  { lines, follow, to }: Journal,
  log: (line: string) => void,
): Promise<boolean> {
  const state = clusterOf(clusters, member);
  const { guests, cluster } = reached(state, log);
  const controller = new AbortController();
  const abort = () => controller.abort();
  try {
    await guests.reach(member);
    process.once("SIGINT", abort);
    const { unit } = byName(state.datastore).requirements(cluster.spec.options, member);
    const options = [`--unit=${unit}`, `--lines=${lines}`];
    if (follow) options.push("--follow");
    await guests.follow(member, sh`journalctl --quiet --no-pager ${options}`, to, controller.signal);
    return controller.signal.aborted;
  } finally {
    process.removeListener("SIGINT", abort);
    await guests.close();
  }
}
