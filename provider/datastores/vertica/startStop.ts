import { waitUntil } from "../../waiting";
import { dataOwnershipScriptPath } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { measureVolumeIo } from "../../guest/traffic";
import { markMemberStopped, clearMemberStoppedMark } from "../../guest/volume";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { recoveryApprovalToken, readLastGoodEpoch, recoveryNotApprovedError } from "./epoch";
import { waitForAllNodesUp, queryNodes, refuseIfUnsafeToStop, isVerticaRunning, findRespondingNode } from "./gates";
import { chooseAdmintoolsHost } from "./hosts";
import { databaseName, restartTriggerCopyScript, type VerticaContext } from "./layout";
import type { ActionHandler } from "./prepare";
import {
  admintoolsCommand,
  runAdminTool,
  unattendedStartFlags,
  stallTimeoutSeconds,
  AdminToolFailed,
  waitForAdminToolToFinish,
} from "./tools";

/**
 * Prepares members for a start with `admintools`, which bypasses systemd. It clears the flag that keeps a node stopped,
 * and repeats the setup that the systemd unit does at boot.
 */
export async function prepareNodesForStart(cluster: VerticaContext, members: Member[]): Promise<void> {
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await clearMemberStoppedMark(guest, cluster.spec.owner, member);
    await guest.run(`${dataOwnershipScriptPath}; ${restartTriggerCopyScript}`);
  }
}

/** Waits until a starting node answers queries or its process exits. The wait times out only if disk activity stops. */
const waitUntilUpOrExited = (cluster: VerticaContext, guest: Guest): Promise<void> =>
  waitUntil(
    `the node on ${guest.name} to finish starting or exit`,
    { seconds: stallTimeoutSeconds, log: guest.log, progress: () => measureVolumeIo(guest) },
    async () =>
      !(await isVerticaRunning(guest)) ||
      queryNodes(cluster, guest).then(
        () => true as const,
        () => "it is starting or recovering its rows; see vertica.log in its catalog directory",
      ),
  );

export const waitUntilMemberIsIdle: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await waitForAdminToolToFinish(guest, "finish a command from an earlier run");
  await waitUntilUpOrExited(cluster, guest);
};

/**
 * Starts one node of a running database, unless it already started at boot. Pass `--force` in `extraFlags` to start a
 * node that has no data.
 */
export async function startNode(cluster: VerticaContext, member: Member, extraFlags: string[] = []): Promise<void> {
  const guest = await cluster.guest(member.name);
  await prepareNodesForStart(cluster, [member]);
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
  await runAdminTool((await findRespondingNode(cluster)).guest, `start ${member.name}`, commandLine, () =>
    measureVolumeIo(guest),
  );
}

/**
 * Starts all nodes together without discarding any commit. Returns false if Vertica can start only by rolling back to
 * its last good epoch.
 */
export async function startDatabase(cluster: VerticaContext, members: Member[]): Promise<boolean> {
  await prepareNodesForStart(cluster, members);
  try {
    await runAdminTool(
      (await chooseAdmintoolsHost(cluster)).guest,
      "start the database",
      admintoolsCommand("start_db", "-d", databaseName, ...unattendedStartFlags),
    );
    return true;
  } catch (error) {
    if (error instanceof AdminToolFailed && /ASR Required|last good epoch/i.test(error.output)) return false;
    throw error;
  }
}

export const startNodesOrDatabase: ActionHandler = handlerThatRunsOncePerStep(
  async (cluster, members, { argument }) => {
    if (argument !== "all") for (const member of members) await startNode(cluster, member);
    else if (!(await startDatabase(cluster, members)))
      throw recoveryNotApprovedError(await readLastGoodEpoch(cluster, members));
  },
);

export const recoverFromLastGoodEpoch: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  if (await startDatabase(cluster, members)) return;
  const observed = await readLastGoodEpoch(cluster, members);
  if (recoveryApprovalToken(observed) !== cluster.spec.recovery?.evidence) throw recoveryNotApprovedError(observed);
  const commandLine = admintoolsCommand(
    "restart_db",
    "-d",
    databaseName,
    "-e",
    String(observed.epoch),
    ...unattendedStartFlags,
  );
  await runAdminTool(
    (await chooseAdmintoolsHost(cluster)).guest,
    `start the database from epoch ${observed.epoch}`,
    commandLine,
  );
});

/** Stops all nodes together. Client sessions are closed, and committed data is kept. */
export async function stopDatabase(cluster: VerticaContext): Promise<void> {
  const commandLine = admintoolsCommand("stop_db", "-d", databaseName, "--force", "--noprompts");
  await runAdminTool((await findRespondingNode(cluster)).guest, "stop the database", commandLine);
}

/** Stops the database and keeps it stopped across reboots. Otherwise a rebooted node would start without the others. */
export const stopAndKeepStopped: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  const guests = await Promise.all(members.map(({ name }) => cluster.guest(name)));
  if ((await Promise.all(guests.map(isVerticaRunning))).includes(true)) {
    await waitForAllNodesUp(cluster);
    await stopDatabase(cluster);
  }
  for (const [index, member] of members.entries()) await markMemberStopped(guests[index]!, cluster.spec.owner, member);
});

/** Waits until all nodes are up, then stops one node if the database can run without it. */
async function stopNodeSafely(cluster: VerticaContext, { name, address }: Member): Promise<void> {
  const guest = await cluster.guest(name);
  await waitForAllNodesUp(cluster);
  await refuseIfUnsafeToStop(cluster, guest);
  await runAdminTool(guest, "stop the node", admintoolsCommand("stop_node", "-s", address));
  await waitUntil(
    `the node on ${name} to exit`,
    { seconds: stallTimeoutSeconds, log: guest.log },
    async () => !(await isVerticaRunning(guest)) || "it is still running",
  );
}

/** Restarts a node to apply new parameters. For a `resize` step, resizes the server while the node is stopped. */
export const restartMember: ActionHandler = async (cluster, member, step) => {
  await stopNodeSafely(cluster, member);
  if (step.do === "resize") await cluster.resize!(member);
  await startNode(cluster, member);
  await waitForAllNodesUp(cluster);
};

export const resizeMemberServer: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restartMember(cluster, member, step);

export const rebuildMemberServer: ActionHandler = async (cluster, member, { argument }) => {
  if (argument !== "idle") await stopNodeSafely(cluster, member);
  await cluster.rebuild!(member);
};
