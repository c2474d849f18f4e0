import { Refused } from "../../errors";
import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { isUnitConfirmedStopped, readUnitState } from "../../guest/unit";
import { observeDataVolume, writeVolumeMarker } from "../../guest/volume";
import type { Member } from "../../planning/spec";
import { createOrUpdateUsers } from "./accounts";
import { hostAndPortOf, type MongoDbContext } from "./configuration";
import {
  healthCheckTimeoutSeconds,
  waitForPrimary,
  throwIfServerExited,
  throwIfTooStale,
  noProgressTimeoutSeconds,
  describeReplicationState,
} from "./healthChecks";
import { scriptToDetectExistingData } from "./observe";
import type { ActionHandler } from "./prepare";
import { createSyncMeter } from "./progress";
import {
  isPrimaryOrSecondary,
  secondsBehindPrimary,
  maxLagSeconds,
  replicaSetMembersOf,
  queryReplicationInfo,
} from "./replication";
import { memberGroupNameOf, roleOf } from "./roles";
import { runReadCommands, runCommandAllowingFailure, requireCommandSuccess, type CommandReply } from "./mongosh";
import { startServer } from "./start";
import { systemdUnitOf } from "./vendor";
import { setVotingStatus, votingStatusOf } from "./votes";

/**
 * Marks a member's volume as holding cluster data. Once the volume is marked, mongod starts at boot. It also refuses to
 * start with an empty data directory.
 */
export const markVolumeAsHoldingData = async ({ guest, spec }: MongoDbContext, member: Member): Promise<boolean> =>
  writeVolumeMarker(await guest(member.name), spec.owner, member, { hasHadData: true, left: false });

/** Initiates a replica set with a single member, and creates its administrator. */
export const initiateReplicaSet: ActionHandler = async (cluster, member) => {
  await refuseIfOtherMemberHasData(cluster, member);
  await startServer(cluster, member);
  const guest = await cluster.guest(member.name);
  const config = { _id: memberGroupNameOf(member.name), members: [{ _id: 0, host: hostAndPortOf(member) }] };
  const command = { replSetInitiate: { ...config, ...(roleOf(member.name) === "config" && { configsvr: true }) } };
  const reply = await runCommandAllowingFailure(guest, command);
  if (reply.codeName !== "AlreadyInitialized") requireCommandSuccess(guest, command, reply);
  await waitUntil(
    `${guest.name} to accept writes`,
    { seconds: healthCheckTimeoutSeconds, log: guest.log },
    async () => {
      const [hello] = await runReadCommands<[CommandReply & { isWritablePrimary?: boolean }]>(guest, { hello: 1 });
      return hello.isWritablePrimary === true || (hello.errmsg ?? "it is not primary yet");
    },
  );
  await createOrUpdateUsers(cluster, guest);
  await markVolumeAsHoldingData(cluster, member);
};

/**
 * Checks that it is safe to initiate a replica set on `first`. Throws if another member of the set has data or is
 * already initiated, because the result would be two replica sets with the same name.
 */
async function refuseIfOtherMemberHasData(cluster: MongoDbContext, first: Member): Promise<void> {
  const others = replicaSetMembersOf(cluster, first.name).filter((name) => name !== first.name);
  for (const other of [...cluster.spec.members, ...cluster.leaving].filter(({ name }) => others.includes(name))) {
    const guest = await cluster.guest(other.name);
    const [{ hasHadData }, data] = await observeDataVolume(
      guest,
      cluster.spec.owner,
      other,
      scriptToDetectExistingData,
    );
    const isDown = isUnitConfirmedStopped(await readUnitState(guest, systemdUnitOf(other.name)));
    if (!hasHadData && (isDown ? data === "" : (await queryReplicationInfo(guest)).state === "new")) continue;
    throw new Refused(
      "cannot initiate a replica set while another of its members has data",
      `${other.name} has or previously had data`,
      "run `pulumi up` again to plan from the current state",
    );
  }
}

/**
 * Adds a member to its replica set as a non-voting member, and gives it a vote after its initial sync. A voter with
 * incomplete data could help to elect a primary that is missing an acknowledged write.
 */
export const joinReplicaSet: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const isRunning = (await readUnitState(guest, systemdUnitOf(member.name))) === "active";
  if (!isRunning || !isPrimaryOrSecondary(await queryReplicationInfo(guest))) {
    const { config } = await waitForPrimary(cluster, member.name);
    if (votingStatusOf(config, member) === "with a vote") await setVotingStatus(cluster, member, "without a vote");
    await startServer(cluster, member);
    await setVotingStatus(cluster, member, "without a vote");
  }
  await waitForInitialSync(cluster, guest);
  await setVotingStatus(cluster, member, "with a vote");
  await markVolumeAsHoldingData(cluster, member);
};

/** Waits until a member has synced all data and caught up with its primary. Times out only if the transfer stalls. */
const waitForInitialSync = (cluster: MongoDbContext, guest: Guest): Promise<void> =>
  waitUntil(
    `${guest.name} to sync all data`,
    { seconds: noProgressTimeoutSeconds, every: 2000, log: guest.log, progress: createSyncMeter(guest) },
    async () => {
      await throwIfServerExited(guest);
      const replication = await queryReplicationInfo(guest);
      throwIfTooStale(guest.name, replication);
      if (!isPrimaryOrSecondary(replication)) return describeReplicationState(guest.name, replication);
      const lag = secondsBehindPrimary(replication, (await waitForPrimary(cluster, guest.name)).replication);
      return lag <= maxLagSeconds || `it is ${lag} s behind the primary`;
    },
  );
