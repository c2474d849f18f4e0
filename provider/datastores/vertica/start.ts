import { eventually } from "../../eventually";
import { take } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { traffic } from "../../guest/traffic";
import { hold as holdVolume, release } from "../../guest/volume";
import { once } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { evidenceOf, lastGoodEpoch, undecided } from "./epoch";
import { gate, nodesBy, refuseIfNeeded, runsOn, tellerOf } from "./gates";
import { initiatorOf } from "./hosts";
import { database, noteOptions, type Vertica } from "./places";
import type { ActionHandler } from "./prepare";
import { admintools, finish, patiently, stillSeconds, ToolFailed, toRest } from "./tools";

/** Prepares members to be started by Vertica's tools, as their systemd unit does at boot. */
export async function beforeStart(cluster: Vertica, members: Member[]): Promise<void> {
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await release(guest, cluster.spec.owner, member);
    await guest.run(`${take}; ${noteOptions}`);
  }
}

/** Waits until a node is up or has exited. The wait continues for as long as the member shows I/O activity. */
const waitUntilUpOrExited = (cluster: Vertica, guest: Guest): Promise<void> =>
  eventually(
    `the node on ${guest.name} to finish starting or exit`,
    { seconds: stillSeconds, log: guest.log, progress: () => traffic(guest) },
    async () =>
      !(await runsOn(guest)) ||
      nodesBy(cluster, guest).then(
        () => true as const,
        () => "it is starting or recovering its rows; see vertica.log in its catalog directory",
      ),
  );

export const wait: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await toRest(guest, "finish a command from an earlier run");
  await waitUntilUpOrExited(cluster, guest);
};

/**
 * Starts one node of a running database, unless it already started at boot. Pass `--force` in `extraFlags` to start a
 * node that has no data.
 */
export async function startNode(cluster: Vertica, member: Member, extraFlags: string[] = []): Promise<void> {
  const guest = await cluster.guest(member.name);
  await beforeStart(cluster, [member]);
  // The boot sequence may be about to start the node.
  await guest.probe("timeout 50 systemctl is-system-running --wait >/dev/null || true");
  await waitUntilUpOrExited(cluster, guest);
  if (await runsOn(guest)) return;
  const commandLine = admintools("restart_node", "-d", database, "-s", member.address, ...extraFlags, ...patiently);
  await finish((await tellerOf(cluster)).guest, `start ${member.name}`, commandLine, () => traffic(guest));
}

/**
 * Starts all nodes together without discarding any commit. Returns false if Vertica can start only by rolling back to
 * its last good epoch.
 */
export async function startDatabase(cluster: Vertica, members: Member[]): Promise<boolean> {
  await beforeStart(cluster, members);
  try {
    await finish(
      (await initiatorOf(cluster)).guest,
      "start the database",
      admintools("start_db", "-d", database, ...patiently),
    );
    return true;
  } catch (error) {
    if (error instanceof ToolFailed && /ASR Required|last good epoch/i.test(error.output)) return false;
    throw error;
  }
}

export const start: ActionHandler = once(async (cluster, members, { argument }) => {
  if (argument !== "all") for (const member of members) await startNode(cluster, member);
  else if (!(await startDatabase(cluster, members))) throw undecided(await lastGoodEpoch(cluster, members));
});

export const recover: ActionHandler = once(async (cluster, members) => {
  if (await startDatabase(cluster, members)) return;
  const observed = await lastGoodEpoch(cluster, members);
  if (evidenceOf(observed) !== cluster.spec.recovery?.evidence) throw undecided(observed);
  const commandLine = admintools("restart_db", "-d", database, "-e", String(observed.epoch), ...patiently);
  await finish((await initiatorOf(cluster)).guest, `start the database from epoch ${observed.epoch}`, commandLine);
});

/** Stops all nodes together. Client sessions are closed, and committed data is kept. */
export async function stopDatabase(cluster: Vertica): Promise<void> {
  const commandLine = admintools("stop_db", "-d", database, "--force", "--noprompts");
  await finish((await tellerOf(cluster)).guest, "stop the database", commandLine);
}

/** Stops the database, then marks its members as held, so that no node starts at boot while the others are down. */
export const hold: ActionHandler = once(async (cluster, members) => {
  const guests = await Promise.all(members.map(({ name }) => cluster.guest(name)));
  if ((await Promise.all(guests.map(runsOn))).includes(true)) {
    await gate(cluster);
    await stopDatabase(cluster);
  }
  for (const [index, member] of members.entries()) await holdVolume(guests[index]!, cluster.spec.owner, member);
});

/** Waits until all nodes are up, then stops one node if the database can run without it. */
async function stopNodeSafely(cluster: Vertica, { name, address }: Member): Promise<void> {
  const guest = await cluster.guest(name);
  await gate(cluster);
  await refuseIfNeeded(cluster, guest);
  await finish(guest, "stop the node", admintools("stop_node", "-s", address));
  await eventually(
    `the node on ${name} to exit`,
    { seconds: stillSeconds, log: guest.log },
    async () => !(await runsOn(guest)) || "it is still running",
  );
}

/** Restarts a node to apply new parameters. For a `resize` step, resizes the server while the node is stopped. */
export const restart: ActionHandler = async (cluster, member, step) => {
  await stopNodeSafely(cluster, member);
  if (step.do === "resize") await cluster.resize!(member);
  await startNode(cluster, member);
  await gate(cluster);
};

export const resize: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

export const rebuild: ActionHandler = async (cluster, member, { argument }) => {
  if (argument !== "idle") await stopNodeSafely(cluster, member);
  await cluster.rebuild!(member);
};
