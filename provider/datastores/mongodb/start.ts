import { TimedOut } from "../../errors";
import { waitUntil } from "../../waiting";
import { allowUnverifiedStartScript } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh, enableUnitScript } from "../../guest/shell";
import { measureVolumeIo } from "../../guest/traffic";
import { readUnitState } from "../../guest/unit";
import { markMemberStopped, observeDataVolume, writeVolumeMarker } from "../../guest/volume";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import { refuseIfVersionDiffersFromCluster } from "../../member/versions";
import type { Member } from "../../planning/spec";
import { dataDirectoryPath, routerStopMarkerFile, type MongoDbContext } from "./configuration";
import {
  healthCheckTimeoutSeconds,
  throwIfServerExited,
  noProgressTimeoutSeconds,
  queryReplicationStates,
  describeReplicationState,
} from "./healthChecks";
import type { ActionHandler } from "./prepare";
import {
  isPrimaryOrSecondary,
  isTooStale,
  selfReportedLagSeconds,
  lastAppliedOptime,
  reportedPrimaryHost,
  memberStateCodes,
  queryReplicationInfo,
} from "./replication";
import { memberGroupNameOf, memberHasDataVolume } from "./roles";
import { softwareForMember, systemdUnitOf } from "./vendor";

/** How long to wait for a replica set to elect a primary, when a majority of its voters is running. */
export const electionTimeoutSeconds = 60;

/** Starts a member's server, enables it at boot, and waits until it listens. */
export async function startServer(cluster: MongoDbContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const { server, user, unit } = softwareForMember(cluster.spec.options, member.name);
  await refuseIfVersionDiffersFromCluster(cluster, member, server);
  const createDataDirectory = sh`[ -d ${dataDirectoryPath} ] || install -d -o ${user} -g ${user} -m 750 ${dataDirectoryPath}`;
  await guest.run(
    [
      memberHasDataVolume(member.name)
        ? `${allowUnverifiedStartScript}\n${createDataDirectory}`
        : sh`rm -f ${routerStopMarkerFile}`,
      enableUnitScript(unit),
      sh`systemctl reset-failed ${unit} 2>/dev/null || true`,
      sh`systemctl start --no-block ${unit}`,
    ].join("\n"),
  );
  const seconds = memberHasDataVolume(member.name) ? noProgressTimeoutSeconds : healthCheckTimeoutSeconds;
  const waitOptions = { seconds, every: 1000, log: guest.log, progress: () => measureVolumeIo(guest) };
  await waitUntil(`MongoDB on ${guest.name} to start`, waitOptions, async () => {
    await throwIfServerExited(guest);
    return (
      (await readUnitState(guest, unit)) === "active" || "it is replaying its journal or waiting for the config servers"
    );
  });
}

/**
 * Starts a member with its existing data, and waits for it to find a primary. Does not throw if no primary appears in
 * time, because the next round of planning handles a replica set without a primary.
 */
export const startMemberWithExistingData: ActionHandler = async (cluster, member) => {
  if (!memberHasDataVolume(member.name)) return startServer(cluster, member);
  const guest = await cluster.guest(member.name);
  const [{ hasHadData }] = await observeDataVolume(guest, cluster.spec.owner, member, ":");
  await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData, left: false });
  await startServer(cluster, member);
  await waitUntil(
    `${guest.name} to find its primary`,
    { seconds: electionTimeoutSeconds, log: guest.log },
    async () => {
      const replication = await queryReplicationInfo(guest);
      const needsNoPrimary =
        replication.state === "new" ||
        replication.state === "removed" ||
        replication.status.myState === memberStateCodes.initialSync ||
        isTooStale(replication);
      // A member that has fallen off the oplog is a secondary until it has tried all sync sources.
      const isReplicating =
        replication.state === "primary" ||
        Boolean(replication.status.syncSourceHost) ||
        selfReportedLagSeconds(replication) === 0;
      return (
        needsNoPrimary ||
        (isPrimaryOrSecondary(replication) && reportedPrimaryHost(replication) !== undefined && isReplicating) ||
        describeReplicationState(guest.name, replication)
      );
    },
  ).catch((error) => {
    if (!(error instanceof TimedOut)) throw error;
  });
};

/** Stops a server. MongoDB first spends 15 seconds in quiesce mode, directing clients to other members. */
export const stopServer = (guest: Guest): Promise<string> => guest.run(sh`systemctl stop ${systemdUnitOf(guest.name)}`);

/**
 * Stops MongoDB on the step's members and keeps it stopped. Before the stop, each member gets a marker on disk that
 * prevents MongoDB from starting after a reboot.
 */
export const stopMembersAndKeepStopped: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  const sets = new Set(
    members.filter(({ name }) => memberHasDataVolume(name)).map(({ name }) => memberGroupNameOf(name)),
  );
  const namesIn = (set: string) => members.map(({ name }) => name).filter((name) => memberGroupNameOf(name) === set);
  await Promise.all([...sets].map((set) => waitForSecondaries(cluster, namesIn(set))));
  await Promise.all(
    members.map(async (member) => {
      const guest = await cluster.guest(member.name);
      await (memberHasDataVolume(member.name)
        ? markMemberStopped(guest, cluster.spec.owner, member)
        : guest.write(routerStopMarkerFile, ""));
      await stopServer(guest);
    }),
  );
});

/**
 * Waits until the secondaries have replicated every write that the primary has now. This matters before a shutdown,
 * because any secondary may become primary after the next start.
 */
async function waitForSecondaries(cluster: MongoDbContext, set: string[]): Promise<void> {
  const primary = [...(await queryReplicationStates(cluster, set)).values()].find(({ state }) => state === "primary");
  if (!primary) return;
  const [, second, write] = lastAppliedOptime(primary)!;
  const { log } = await cluster.guest(set[0]!);
  await waitUntil(
    `${set.join(", ")} to have the same writes`,
    { seconds: healthCheckTimeoutSeconds, log },
    async () => {
      const behind = [...(await queryReplicationStates(cluster, set))].filter(([, replication]) => {
        const [, memberSecond = 0, memberWrite = 0] = lastAppliedOptime(replication) ?? [];
        return replication.state === "secondary" && (memberSecond - second || memberWrite - write) < 0;
      });
      return behind.length === 0 || `writes are still missing on ${behind.map(([name]) => name).join(", ")}`;
    },
  );
}
