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

/** Readies members for a start by Vertica's tools, as their unit does at a boot. */
export async function beforeStart(cluster: Vertica, members: Member[]): Promise<void> {
  for (const member of members) {
    const guest = await cluster.guest(member.name);
    await release(guest, cluster.spec.owner, member);
    await guest.run(`${take}; ${noteOptions}`);
  }
}

/** Waits until a node is up, or has ended, for as long as its disk works. */
const settled = (cluster: Vertica, guest: Guest): Promise<void> =>
  eventually(
    `the node on ${guest.name} to be up, or down`,
    { seconds: stillSeconds, log: guest.log, progress: () => traffic(guest) },
    async () =>
      !(await runsOn(guest)) ||
      nodesBy(cluster, guest).then(
        () => true as const,
        () => "it starts, or recovers its rows; vertica.log in its catalog says which",
      ),
  );

export const wait: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await toRest(guest, "end what an earlier run began");
  await settled(cluster, guest);
};

/** Starts a node of a database that runs, unless its boot has. `--force` among `more` lets it start without data. */
export async function startNode(cluster: Vertica, member: Member, more: string[] = []): Promise<void> {
  const own = await cluster.guest(member.name);
  await beforeStart(cluster, [member]);
  // Its boot may be about to start it.
  await own.probe("timeout 50 systemctl is-system-running --wait >/dev/null || true");
  await settled(cluster, own);
  if (await runsOn(own)) return;
  const words = admintools("restart_node", "-d", database, "-s", member.address, ...more, ...patiently);
  await finish((await tellerOf(cluster)).guest, `start ${member.name}`, words, () => traffic(own));
}

/** Starts all nodes together, and gives up no commit. False where Vertica wants to go back to its last good epoch. */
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

export const start: ActionHandler = once(async (cluster, members, { argument: what }) => {
  if (what !== "all") for (const member of members) await startNode(cluster, member);
  else if (!(await startDatabase(cluster, members))) throw undecided(await lastGoodEpoch(cluster, members));
});

export const recover: ActionHandler = once(async (cluster, members) => {
  if (await startDatabase(cluster, members)) return;
  const observed = await lastGoodEpoch(cluster, members);
  if (evidenceOf(observed) !== cluster.spec.recovery?.evidence) throw undecided(observed);
  const words = admintools("restart_db", "-d", database, "-e", String(observed.epoch), ...patiently);
  await finish((await initiatorOf(cluster)).guest, `start the database from epoch ${observed.epoch}`, words);
});

/** Stops all nodes together. It ends the sessions of clients; what they have committed stays. */
export async function stopDatabase(cluster: Vertica): Promise<void> {
  const words = admintools("stop_db", "-d", database, "--force", "--noprompts");
  await finish((await tellerOf(cluster)).guest, "stop the database", words);
}

/** Stops the database, and then marks its members: no boot starts a node while all others are down. */
export const hold: ActionHandler = once(async (cluster, members) => {
  const guests = await Promise.all(members.map(({ name }) => cluster.guest(name)));
  if ((await Promise.all(guests.map(runsOn))).includes(true)) {
    await gate(cluster);
    await stopDatabase(cluster);
  }
  for (const [index, member] of members.entries()) await holdVolume(guests[index]!, cluster.spec.owner, member);
});

/** Stops a node once all are up, and the database can do without it. */
async function stopInTurn(cluster: Vertica, { name, address }: Member): Promise<void> {
  const guest = await cluster.guest(name);
  await gate(cluster);
  await refuseIfNeeded(cluster, guest);
  await finish(guest, "stop its node", admintools("stop_node", "-s", address));
  await eventually(
    `the node on ${name} to end`,
    { seconds: stillSeconds, log: guest.log },
    async () => !(await runsOn(guest)) || "it still runs",
  );
}

/** Stops a node and starts it again: it then has its new parameters, or its new flavor. */
export const restart: ActionHandler = async (cluster, member, step) => {
  await stopInTurn(cluster, member);
  if (step.do === "resize") await cluster.resize!(member);
  await startNode(cluster, member);
  await gate(cluster);
};

export const resize: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

export const rebuild: ActionHandler = async (cluster, member, { argument: what }) => {
  if (what !== "idle") await stopInTurn(cluster, member);
  await cluster.rebuild!(member);
};
