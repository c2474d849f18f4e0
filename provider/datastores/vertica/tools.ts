import { waitUntil, type ProgressCounters } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { measureVolumeIo } from "../../guest/traffic";
import { readUnitState } from "../../guest/unit";
import { rebalanceProgress } from "./progress";
import { dbadminCommandPrefix, runQueries } from "./vsql";

const toolUnit = "datastores-vertica.service";
const toolLogFile = "/run/datastores/vertica-tool.log";

/** The number of seconds without progress after which a long operation, such as a rebalance, times out. */
export const stallTimeoutSeconds = 1800;

export const isAdminToolRunning = async (guest: Guest): Promise<boolean> =>
  (await readUnitState(guest, toolUnit)) === "activating";

/** The error for a failed Vertica tool. `output` holds the tool's complete output. */
export class AdminToolFailed extends Error {
  constructor(
    description: string,
    guest: Guest,
    readonly output: string,
  ) {
    const lastLines = output.trim().split("\n").slice(-3).join(" | ");
    super(
      `cannot ${description}: ${lastLines}. See ${toolLogFile} on ${guest.name}, fix the cause, and run \`pulumi up\` again`,
    );
  }
}

/**
 * Measures the progress of any tool: that of a rebalance if the node accepts queries, and otherwise its disk I/O. The
 * disk I/O of a node that accepts queries may be that of clients.
 */
const measureToolProgress = async (guest: Guest): Promise<ProgressCounters> =>
  runQueries(guest, { nodes: "SELECT node_name FROM nodes" }).then(rebalanceProgress(guest), () =>
    measureVolumeIo(guest),
  );

/** Waits until the Vertica tool that this package started on a member has exited. Times out only if progress stalls. */
export const waitForAdminToolToFinish = (
  guest: Guest,
  description: string,
  progress = (): Promise<ProgressCounters> => measureToolProgress(guest),
): Promise<void> =>
  waitUntil(`${guest.name} to ${description}`, { seconds: stallTimeoutSeconds, log: guest.log, progress }, async () =>
    (await isAdminToolRunning(guest))
      ? (await guest.probe(sh`tail -n 1 ${toolLogFile} 2>/dev/null || true`)).trim() || "no output yet"
      : true,
  );

/**
 * Runs a Vertica tool, such as `admintools`, on a member and waits for it to finish.
 *
 * The tool runs in a transient systemd unit, so a lost SSH connection cannot interrupt it. This matters because
 * Vertica's tools do not roll back partial work. Nodes that the tool starts keep running after the unit ends.
 */
export async function runAdminTool(
  guest: Guest,
  description: string,
  args: string[],
  progress?: () => Promise<ProgressCounters>,
): Promise<void> {
  await waitForAdminToolToFinish(guest, "finish a command from an earlier run");
  const properties = ["KillMode=process", `StandardOutput=truncate:${toolLogFile}`].map((each) => `--property=${each}`);
  await guest.run(sh`systemctl reset-failed ${toolUnit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${toolUnit} --service-type=oneshot ${properties} ${args}`);
  await waitForAdminToolToFinish(guest, description, progress);
  if ((await readUnitState(guest, toolUnit)) === "failed")
    throw new AdminToolFailed(description, guest, await guest.probe(sh`cat ${toolLogFile}`));
}

/** Returns the command line that runs an `admintools` tool as Vertica's administrator. */
export const admintoolsCommand = (tool: string, ...args: string[]): string[] => [
  ...dbadminCommandPrefix,
  "/opt/vertica/bin/admintools",
  "-t",
  tool,
  ...args,
];

/** The flags for tools that start nodes: never prompt, and wait for as long as recovery takes. */
export const unattendedStartFlags = ["--noprompts", "--timeout", "never"];
