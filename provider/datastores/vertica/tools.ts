import { eventually, type Progress } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { traffic } from "../../guest/traffic";
import { stateOf } from "../../guest/unit";
import { asDba } from "./vsql";

const job = "datastores-vertica.service";
const log = "/run/datastores/vertica-tool.log";

/** Seconds in which nothing moves of what may take hours, such as a rebalance. */
export const stillSeconds = 1800;

export const isBusy = async (guest: Guest): Promise<boolean> => (await stateOf(guest, job)) === "activating";

/** A tool of Vertica's has failed. `output` is all that it printed. */
export class ToolFailed extends Error {
  constructor(
    what: string,
    guest: Guest,
    readonly output: string,
  ) {
    const last = output.trim().split("\n").slice(-3).join(" | ");
    super(`could not ${what}: ${last}. See ${log} on ${guest.name}, mend it, and run \`pulumi up\` again`);
  }
}

/** Waits until no tool of ours works on a member, for as long as something moves. */
export const toRest = (guest: Guest, what: string, progress = (): Promise<Progress> => traffic(guest)): Promise<void> =>
  eventually(`${guest.name} to ${what}`, { seconds: stillSeconds, log: guest.log, progress }, async () =>
    (await isBusy(guest))
      ? (await guest.probe(sh`tail -n 1 ${log} 2>/dev/null || true`)).trim() || "it has begun"
      : true,
  );

/**
 * Has a member run a tool to its end, in a unit that a lost connection does not cut: none of them takes back what it has
 * half done. Nodes that it starts outlive the unit.
 */
export async function finish(
  guest: Guest,
  what: string,
  words: string[],
  progress?: () => Promise<Progress>,
): Promise<void> {
  await toRest(guest, "end what an earlier run began");
  const properties = ["KillMode=process", `StandardOutput=truncate:${log}`].map((each) => `--property=${each}`);
  await guest.run(sh`systemctl reset-failed ${job} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${job} --service-type=oneshot ${properties} ${words}`);
  await toRest(guest, what, progress);
  if ((await stateOf(guest, job)) === "failed") throw new ToolFailed(what, guest, await guest.probe(sh`cat ${log}`));
}

/** The words that call a tool of `admintools`. */
export const admintools = (tool: string, ...words: string[]): string[] => [
  ...asDba,
  "/opt/vertica/bin/admintools",
  "-t",
  tool,
  ...words,
];

/** Options for tools that start nodes: they ask nothing, and wait as long as a recovery takes. */
export const patiently = ["--noprompts", "--timeout", "never"];
