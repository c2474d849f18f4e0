import { TimedOut } from "../../errors";
import { waitUntil, WaitCancelled } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { findMissingPackages } from "../../guest/packages";
import { parseKeyValues, sh } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
import { measureDiskUsage } from "../../member/dataDirectory";
import {
  parseCertificateStatus,
  observeMemberVolume,
  parsePackageStatus,
  printCertificateStatusScript,
  printInstallStatusScript,
  printPackageNotOnHoldScript,
  type ObservedVolume,
  type UnusableVolumeStatus,
} from "../../member/observe";
import { newestVersionShellWord } from "../../member/stagedSettings";
import { hasTuning, printTuningStatusScript } from "../../member/tuning/service";
import { isPackageUpgradeApplied, printLastUpgradeHashScript } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { hasDesiredPasswords } from "./accounts";
import { shardingStateQueries, parseShardingState, type ShardingStateReplies } from "./catalog";
import {
  dataDirectoryName,
  dataDirectoryPath,
  configDirectory,
  runsWithDesiredSettings,
  routerStopMarkerFile,
  keyFile,
  memberNameOfHost,
  serverConfigFile,
  renderServerConfigFile,
  startupConfigSnapshotFile,
  type MongoDbContext,
} from "./configuration";
import {
  replSetStatusAndConfigCommands,
  isPrimaryOrSecondary,
  isTooStale,
  lastAppliedOptime,
  reportedPrimaryHost,
  parseReplicationInfo,
  type ReplSetConfigReply,
  type ReplSetStatus,
  type ReplicationInfo,
} from "./replication";
import { needsOplogResize } from "./oplog";
import { memberHasDataVolume, roleOf } from "./roles";
import { runReadCommands, pingWithoutLogin, type CommandReply } from "./mongosh";
import type { HostStatus, Status, ServerReportedState } from "./status";
import { tuningProfile } from "./tuning";
import { softwareForMember, systemdUnitOf } from "./vendor";

/** A shell snippet that prints "data" if the data directory below `$root` is not empty. */
export const scriptToDetectExistingData = `[ -z "$(ls -A "$root/${dataDirectoryName}" 2>/dev/null)" ] || echo data`;

/** How long a status query waits for a server to finish starting and to find its primary. */
const settleSeconds = 45;

/** Returns a member's current status, covering its packages, volume, data and server. Changes nothing. */
export async function observeMemberStatus(cluster: MongoDbContext, member: Member): Promise<Status> {
  const guest = await cluster.guest(member.name);
  const server = await (cluster.passive ? queryServerState(guest) : queryServerOnceSettled(guest));
  const { unit, told: replication } = server;
  const volume = await observeVolume(guest, cluster, member, unit);
  if ("is" in volume) return volume;
  const { current, ...software } = await observeInstallation(guest, cluster, member);
  const prepared: HostStatus = { ...software, ...volume.marks };
  if (isUnitDown(unit)) return { is: "down", data: volume.answer !== "", ...prepared };
  if (!replication) return { is: "starting", ...prepared };
  if (replication.state === undefined)
    return { is: "silent", why: `MongoDB runs: ${replication.status.errmsg}`, ...prepared };
  const view = await observeView(guest, cluster, { ...server, told: replication });
  const hasOtherOplogSize = isPrimaryOrSecondary(replication) && (await needsOplogResize(guest, cluster.spec.options));
  return { is: "up", ...view, current, ...prepared, configured: prepared.configured && !hasOtherOplogSize };
}

async function observeVolume(
  guest: Guest,
  cluster: MongoDbContext,
  member: Member,
  unit: string,
): Promise<ObservedVolume | UnusableVolumeStatus> {
  if (memberHasDataVolume(member.name))
    return observeMemberVolume(guest, cluster, member, {
      below: scriptToDetectExistingData,
      ...(!isUnitDown(unit) && { server: `MongoDB is ${unit}` }),
    });
  const isHeld = (await guest.probe(sh`[ ! -e ${routerStopMarkerFile} ] || echo held`)) !== "";
  return { marks: { mounted: false, hasHadData: false, left: false, ...(isHeld && { held: true }) }, answer: "" };
}

/** The state of a member's systemd unit, and the server's replies if the unit is active. */
export interface ServerState {
  unit: string;
  /** The replication state that the server reports. */
  told?: ReplicationInfo;
  /** The feature compatibility version. */
  features?: string;
  /** The shard list and balancer state. Set only for a config server. */
  catalog?: ShardingStateReplies;
}

type FeatureVersionReply = CommandReply & { featureCompatibilityVersion?: { version: string } };

export async function queryServerState(guest: Guest): Promise<ServerState> {
  const unit = await readUnitState(guest, systemdUnitOf(guest.name));
  if (unit !== "active") return { unit };
  if (!memberHasDataVolume(guest.name)) {
    // Ping without authenticating, because a login on a router depends on the config servers.
    const status = await pingWithoutLogin(guest);
    return { unit, told: { status, state: status.ok === 1 ? "routes" : undefined } };
  }
  const isConfig = roleOf(guest.name) === "config";
  const [status, config, features, ...catalog] = await runReadCommands<
    [ReplSetStatus, ReplSetConfigReply, FeatureVersionReply, ...ShardingStateReplies]
  >(
    guest,
    ...replSetStatusAndConfigCommands,
    { getParameter: 1, featureCompatibilityVersion: 1 },
    ...(isConfig ? shardingStateQueries : []),
  );
  const replication = parseReplicationInfo(status, config);
  if (!isPrimaryOrSecondary(replication)) return { unit, told: replication };
  return {
    unit,
    told: replication,
    features: features.featureCompatibilityVersion?.version,
    ...(isConfig && { catalog }),
  };
}

/**
 * Queries the state of MongoDB on a member. Waits up to `settleSeconds` while the server is starting or is a secondary
 * that sees no primary. On a timeout, returns the last state that it read.
 */
async function queryServerOnceSettled(guest: Guest): Promise<ServerState> {
  let last!: ServerState;
  const waitOptions = { seconds: settleSeconds, every: 2000, log: guest.log };
  await waitUntil("MongoDB to be either ready or stopped", waitOptions, async () => {
    last = await queryServerState(guest);
    if (!last.told) return isUnitDown(last.unit) || `its unit is ${last.unit}`;
    return (
      last.told.state !== "secondary" ||
      reportedPrimaryHost(last.told) !== undefined ||
      "its replica set has no primary"
    );
  }).catch((error) => {
    if (!(error instanceof TimedOut || error instanceof WaitCancelled)) throw error;
  });
  return last;
}

/** Returns what a running server reports about itself and its replica set. Hosts are translated to member names. */
async function observeView(
  guest: Guest,
  cluster: MongoDbContext,
  server: ServerState & { told: ReplicationInfo },
): Promise<Omit<ServerReportedState, "current">> {
  const { told: replication, features, catalog } = server;
  return {
    state: replication.state!,
    ...replicaSetView(cluster, replication),
    ...(isTooStale(replication) && { stale: true }),
    ...(catalog && { sharding: parseShardingState(catalog) }),
    ...(features && { features }),
    // Only the primary is checked, because secondaries replicate its accounts.
    secured: replication.state !== "primary" || (await hasDesiredPasswords(cluster, guest)),
    ...(memberHasDataVolume(guest.name) && {
      space: await measureDiskUsage(guest, dataDirectoryPath, ["journal", "diagnostic.data"]),
    }),
  };
}

/** Returns the members of a server's replica set, and the server's last applied optime. */
function replicaSetView(
  cluster: MongoDbContext,
  replication: ReplicationInfo,
): Pick<ServerReportedState, "voters" | "others" | "set" | "optime" | "away" | "hasNoPrimary"> {
  const { state, status, config } = replication;
  if (!config) return { voters: [], others: [] };
  const namesByVote = (hasVote: boolean) =>
    config.members.filter(({ votes }) => votes > 0 === hasVote).map(({ host }) => memberNameOfHost(cluster, host));
  const away = (status.members ?? [])
    .filter(({ health }) => health === 0)
    .map(({ name }) => memberNameOfHost(cluster, name));
  return {
    voters: namesByVote(true).sort(),
    others: namesByVote(false).sort(),
    set: config.settings?.replicaSetId?.$oid,
    optime: lastAppliedOptime(replication),
    ...(state === "primary" && away.length > 0 && { away }),
    ...(state === "secondary" && reportedPrimaryHost(replication) === undefined && { hasNoPrimary: true }),
  };
}

/** Returns the state of a member's packages, settings and certificates. */
async function observeInstallation(guest: Guest, cluster: MongoDbContext, member: Member) {
  const { spec, authority } = cluster;
  const { server, families, packages } = softwareForMember(spec.options, member.name);
  const missing = await findMissingPackages(guest, packages);
  const answers = parseKeyValues(
    await guest.probe(
      [
        printInstallStatusScript(server.name),
        printPackageNotOnHoldScript(families),
        printLastUpgradeHashScript,
        printTuningStatusScript,
        `echo "options=$(base64 -w 0 ${newestVersionShellWord(serverConfigFile)} 2>/dev/null)"`,
        `echo "running=$(base64 -w 0 ${startupConfigSnapshotFile} 2>/dev/null)"`,
        `[ -s ${keyFile} ] || echo keyless=yes`,
        printCertificateStatusScript(
          configDirectory,
          newestVersionShellWord(serverConfigFile),
          "Certificates of the authority",
        ),
      ].join("\n"),
    ),
  );
  const [options, started = ""] = [answers.options, answers.running].map((text = "") =>
    Buffer.from(text, "base64").toString(),
  );
  return {
    ...parsePackageStatus(answers, missing, cluster),
    configured:
      !answers.keyless &&
      hasTuning(answers, tuningProfile(spec.options)) &&
      options === renderServerConfigFile(spec, member, authority),
    current: runsWithDesiredSettings(started, spec.options, member.name) && isPackageUpgradeApplied(answers, cluster),
    ...parseCertificateStatus(answers, cluster),
  };
}
