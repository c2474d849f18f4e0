import { Refused } from "../../errors";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { traffic } from "../../guest/traffic";
import { hasEnded, stateOf } from "../../guest/unit";
import { lookAtVolume, mark } from "../../guest/volume";
import type { Member } from "../../planning/spec";
import { makeUsers } from "./accounts";
import { hostOf, type MongoDb } from "./configuration";
import { gateSeconds, primaryOf, refuseFailed, stillSeconds, wordsOf } from "./gates";
import { lookAtData } from "./observe";
import type { ActionHandler } from "./prepare";
import { hasAllData, lagOf, mostLag, setOf, toldOn } from "./replication";
import { groupOf, roleOf } from "./roles";
import { ask, attempt, succeeded, type Reply } from "./shell";
import { startServer } from "./start";
import { unitOf } from "./vendor";
import { seat, seatOf } from "./votes";

/**
 * Marks a member's volume as holding cluster data. From then on the server starts at boot, and refuses to start with an
 * empty data directory.
 */
export const markAsMember = async ({ guest, spec }: MongoDb, member: Member): Promise<boolean> =>
  mark(await guest(member.name), spec.owner, member, { hasHadData: true, left: false });

/** Initiates a replica set with a single member, and creates its administrator. */
export const initiate: ActionHandler = async (cluster, member) => {
  await refuseIfOtherMemberHasData(cluster, member);
  await startServer(cluster, member);
  const guest = await cluster.guest(member.name);
  const config = { _id: groupOf(member.name), members: [{ _id: 0, host: hostOf(member) }] };
  const command = { replSetInitiate: { ...config, ...(roleOf(member.name) === "config" && { configsvr: true }) } };
  const reply = await attempt(guest, command);
  if (reply.codeName !== "AlreadyInitialized") succeeded(guest, command, reply);
  await eventually(`${guest.name} to accept writes`, { seconds: gateSeconds, log: guest.log }, async () => {
    const [hello] = await ask<[Reply & { isWritablePrimary?: boolean }]>(guest, { hello: 1 });
    return hello.isWritablePrimary === true || (hello.errmsg ?? "it is not primary yet");
  });
  await makeUsers(cluster, guest);
  await markAsMember(cluster, member);
};

/** Throws if another member of the replica set has data or is already initiated, which would create a second set. */
async function refuseIfOtherMemberHasData(cluster: MongoDb, first: Member): Promise<void> {
  const others = setOf(cluster, first.name).filter((name) => name !== first.name);
  for (const other of [...cluster.spec.members, ...cluster.leaving].filter(({ name }) => others.includes(name))) {
    const guest = await cluster.guest(other.name);
    const [{ hasHadData }, data] = await lookAtVolume(guest, cluster.spec.owner, other, lookAtData);
    const isDown = hasEnded(await stateOf(guest, unitOf(other.name)));
    if (!hasHadData && (isDown ? data === "" : (await toldOn(guest)).state === "new")) continue;
    throw new Refused(
      "cannot initiate a replica set while another of its members has data",
      `${other.name} has or previously had data`,
      "run `pulumi up` again to plan from the current state",
    );
  }
}

/**
 * Adds a member to its replica set. The member gets no vote until it has synced all data, because its vote could
 * otherwise elect a primary that is missing an acknowledged write.
 */
export const join: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const isRunning = (await stateOf(guest, unitOf(member.name))) === "active";
  if (!isRunning || !hasAllData(await toldOn(guest))) {
    const { config } = await primaryOf(cluster, member.name);
    if (seatOf(config, member) === "with a vote") await seat(cluster, member, "without a vote");
    await startServer(cluster, member);
    await seat(cluster, member, "without a vote");
  }
  await waitForInitialSync(cluster, guest);
  await seat(cluster, member, "with a vote");
  await markAsMember(cluster, member);
};

/** Waits until a member has synced all data and caught up with its primary. Times out only if the transfer stalls. */
const waitForInitialSync = (cluster: MongoDb, guest: Guest): Promise<void> =>
  eventually(
    `${guest.name} to sync all data`,
    { seconds: stillSeconds, every: 2000, log: guest.log, progress: () => traffic(guest) },
    async () => {
      await refuseFailed(guest);
      const replication = await toldOn(guest);
      if (!hasAllData(replication)) return wordsOf(guest.name, replication);
      const lag = lagOf(replication, (await primaryOf(cluster, guest.name)).told);
      return lag <= mostLag || `it is ${lag} s behind the primary`;
    },
  );
