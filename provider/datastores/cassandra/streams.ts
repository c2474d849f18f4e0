import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { readUnitState } from "../../guest/unit";
import { readNodetoolOutput } from "./nodetool";
import { createProgressMeter } from "./progress";
import { systemdUnitName } from "./unit";

/** The seconds without progress after which a long operation, such as a join, times out. */
export const stallTimeoutSeconds = 1800;

const netstats = (guest: Guest): Promise<string> => readNodetoolOutput("netstats", guest);

/** The log messages with which a join or a decommission begins and fails, by the mode in which it runs. */
const operations: Record<string, { begins: string; fails: string; failedMode: string }> = {
  JOINING: {
    begins: "JOINING: Starting to bootstrap",
    fails: "Some data streaming failed",
    failedMode: "JOINING_FAILED",
  },
  LEAVING: {
    begins: "LEAVING: sleeping",
    fails: "Error while decommissioning node",
    failedMode: "DECOMMISSION_FAILED",
  },
};

/**
 * Returns a server's mode, such as `NORMAL`, `JOINING` or `DECOMMISSION_FAILED`. It is empty if there is no response.
 * Cassandra 4.1 keeps its mode when a join or decommission fails, so only the log of its process shows the failure.
 */
export async function readOperationMode(guest: Guest): Promise<string> {
  const mode = /^Mode: (\S+)/m.exec(await netstats(guest))?.[1] ?? "";
  const operation = operations[mode];
  if (!operation) return mode;
  const last = await guest.probe(
    sh`journalctl -q -o cat _SYSTEMD_INVOCATION_ID="$(systemctl show -P InvocationID ${systemdUnitName})" | grep -F -e ${operation.begins} -e ${operation.fails} | tail -n 1 || true`,
  );
  return last.includes(operation.fails) ? operation.failedMode : mode;
}

/**
 * Checks whether a server is still joining, or has failed to join. `nodetool status` does not show this, because a
 * server that replaces a lost member lists itself as up and normal before it has any data.
 */
export const isJoiningRing = async (guest: Guest): Promise<boolean> =>
  (await readUnitState(guest, systemdUnitName)) === "activating" &&
  (await readOperationMode(guest)).startsWith("JOINING");

/** Waits until a member has no active streams. The wait times out only if the streams stall. */
export const waitForStreams = (guest: Guest): Promise<void> =>
  waitUntil(
    `the streams on ${guest.name} to finish`,
    { seconds: stallTimeoutSeconds, every: 5000, log: guest.log, progress: createProgressMeter(guest) },
    async () => {
      const answer = await netstats(guest);
      if (answer === "")
        throw new Error(
          `cannot determine whether ${guest.name} is streaming, because nodetool does not respond on that member. Run \`pulumi up\` again once it responds`,
        );
      // Count a stream plan only if a peer is listed below it. After `removenode`, members that received nothing list
      // an empty plan until they restart.
      const [, plan] = /^(\S.*)\n +\S/m.exec(answer) ?? [];
      return plan === undefined || `\`nodetool netstats\` shows ${plan}`;
    },
  );
