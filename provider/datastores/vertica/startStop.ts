import { eventually } from "../../eventually";
import { claimDataScriptPath } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { measureVolumeIo } from "../../guest/traffic";
import { markStopped, clearStoppedMark } from "../../guest/volume";
import { oncePerStep } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { recoveryEvidence, readLastGoodEpoch, recoveryRefusal } from "./epoch";
import { waitForAllNodesUp, queryNodes, refuseIfUnsafeToStop, isVerticaRunning, findRespondingNode } from "./gates";
import { findInitiator } from "./hosts";
import { databaseName, recordRunningOptionsScript, type VerticaContext } from "./layout";
import type { ActionHandler } from "./prepare";
import {
  admintoolsCommand,
  runTool,
  unattendedStartFlags,
  stallTimeoutSeconds,
  ToolFailed,
  waitForTool,
} from "./tools";

/**
 * Prepares members for a start with `admintools`, which bypasses systemd. It clears the flag that keeps a node stopped,
 * and repeats the setup that the systemd unit does at boot.
 */
export async function prepareForStart(cluster: VerticaContext, members: Member[]): Promise<void> {
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await clearStoppedMark(guest, cluster.spec.owner, member);
    await guest.run(`${claimDataScriptPath}; ${recordRunningOptionsScript}`);
  }
}

/** Waits until a starting node answers queries or its process exits. The wait times out only if disk activity stops. */
const waitUntilUpOrExited = (cluster: VerticaContext, guest: Guest): Promise<void> =>
  eventually(
    `the node on ${guest.name} to finish starting or exit`,
    { seconds: stallTimeoutSeconds, log: guest.log, progress: () => measureVolumeIo(guest) },
    async () =>
      !(await isVerticaRunning(guest)) ||
      queryNodes(cluster, guest).then(
        () => true as const,
        () => "it is starting or recovering its rows; see vertica.log in its catalog directory",
      ),
  );

export const waitUntilSettled: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await waitForTool(guest, "finish a command from an earlier run");
  await waitUntilUpOrExited(cluster, guest);
};

/**
 * Starts one node of a running database, unless it already started at boot. Pass `--force` in `extraFlags` to start a
 * node that has no data.
 */
export async function startNode(cluster: VerticaContext, member: Member, extraFlags: string[] = []): Promise<void> {
  const guest = await cluster.guest(member.name);
  await prepareForStart(cluster, [member]);
  // The boot sequence may be about to start the node.
  await guest.probe("timeout 50 systemctl is-system-running --wait >/dev/null || true");
  await waitUntilUpOrExited(cluster, guest);
  if (await isVerticaRunning(guest)) return;
  const commandLine = admintoolsCommand(
    "restart_node",
    "-d",
    databaseName,
    "-s",
    member.address,
    ...extraFlags,
    ...unattendedStartFlags,
  );
  await runTool((await findRespondingNode(cluster)).guest, `start ${member.name}`, commandLine, () =>
    measureVolumeIo(guest),
  );
}

/**
 * Starts all nodes together without discarding any commit. Returns false if Vertica can start only by rolling back to
 * its last good epoch.
 */
export async function startDatabase(cluster: VerticaContext, members: Member[]): Promise<boolean> {
  await prepareForStart(cluster, members);
  try {
    await runTool(
      (await findInitiator(cluster)).guest,
      "start the database",
      admintoolsCommand("start_db", "-d", databaseName, ...unattendedStartFlags),
    );
    return true;
  } catch (error) {
    if (error instanceof ToolFailed && /ASR Required|last good epoch/i.test(error.output)) return false;
    throw error;
  }
}

export const start: ActionHandler = oncePerStep(async (cluster, members, { argument }) => {
  if (argument !== "all") for (const member of members) await startNode(cluster, member);
  else if (!(await startDatabase(cluster, members))) throw recoveryRefusal(await readLastGoodEpoch(cluster, members));
});

export const recover: ActionHandler = oncePerStep(async (cluster, members) => {
  if (await startDatabase(cluster, members)) return;
  const observed = await readLastGoodEpoch(cluster, members);
  if (recoveryEvidence(observed) !== cluster.spec.recovery?.evidence) throw recoveryRefusal(observed);
  const commandLine = admintoolsCommand(
    "restart_db",
    "-d",
    databaseName,
    "-e",
    String(observed.epoch),
    ...unattendedStartFlags,
  );
  await runTool((await findInitiator(cluster)).guest, `start the database from epoch ${observed.epoch}`, commandLine);
});

/** Stops all nodes together. Client sessions are closed, and committed data is kept. */
export async function stopDatabase(cluster: VerticaContext): Promise<void> {
  const commandLine = admintoolsCommand("stop_db", "-d", databaseName, "--force", "--noprompts");
  await runTool((await findRespondingNode(cluster)).guest, "stop the database", commandLine);
}

/** Stops the database and keeps it stopped across reboots. Otherwise a rebooted node would start without the others. */
export const stopAndHold: ActionHandler = oncePerStep(async (cluster, members) => {
  const guests = await Promise.all(members.map(({ name }) => cluster.guest(name)));
  if ((await Promise.all(guests.map(isVerticaRunning))).includes(true)) {
    await waitForAllNodesUp(cluster);
    await stopDatabase(cluster);
  }
  for (const [index, member] of members.entries()) await markStopped(guests[index]!, cluster.spec.owner, member);
});

/** Waits until all nodes are up, then stops one node if the database can run without it. */
async function stopNodeSafely(cluster: VerticaContext, { name, address }: Member): Promise<void> {
  const guest = await cluster.guest(name);
  await waitForAllNodesUp(cluster);
  await refuseIfUnsafeToStop(cluster, guest);
  await runTool(guest, "stop the node", admintoolsCommand("stop_node", "-s", address));
  await eventually(
    `the node on ${name} to exit`,
    { seconds: stallTimeoutSeconds, log: guest.log },
    async () => !(await isVerticaRunning(guest)) || "it is still running",
  );
}

/** Restarts a node to apply new parameters. For a `resize` step, resizes the server while the node is stopped. */
export const restart: ActionHandler = async (cluster, member, step) => {
  await stopNodeSafely(cluster, member);
  if (step.do === "resize") await cluster.resize!(member);
  await startNode(cluster, member);
  await waitForAllNodesUp(cluster);
};

export const resize: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

export const rebuild: ActionHandler = async (cluster, member, { argument }) => {
  if (argument !== "idle") await stopNodeSafely(cluster, member);
  await cluster.rebuild!(member);
};
