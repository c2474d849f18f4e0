import { TimedOut } from "../../errors";
import { eventually, Interrupted } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { missingPackages } from "../../guest/packages";
import { parseKeyValues, sh } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
import { measureDiskUsage } from "../../member/dataDirectory";
import {
  parseCertificateStatus,
  observeMemberVolume,
  parsePackageStatus,
  printCertificatesScript,
  printServerVersionAndGuardScript,
  printUnheldPackageScript,
  type ObservedVolume,
  type UnusableVolumeStatus,
} from "../../member/observe";
import { isUpgraded, printUpgradeMarkerScript } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { hasDesiredPasswords } from "./accounts";
import { catalogQueries, parseShardingState, type CatalogReplies } from "./catalog";
import {
  dataDirectory,
  dataPath,
  configDirectory,
  settingsHashHeader,
  routerHoldFile,
  keyFile,
  memberNameOfHost,
  optionsFile,
  renderOptionsFile,
  runningOptionsFile,
  type MongoDbContext,
} from "./configuration";
import {
  replicaSetQueries,
  hasAllData,
  lastAppliedOptime,
  reportedPrimaryHost,
  parseReplicationInfo,
  type ReplSetConfigReply,
  type ReplSetStatus,
  type ReplicationInfo,
} from "./replication";
import { hasVolume, roleOf } from "./roles";
import { runReadCommands, pingWithoutLogin, type Reply } from "./mongosh";
import type { HostStatus, Status, ServerView } from "./status";
import { softwareOf, systemdUnitOf } from "./vendor";

/** A shell snippet that prints "data" if the data directory below `$root` is not empty. */
export const detectDataScript = `[ -z "$(ls -A "$root/${dataDirectory}" 2>/dev/null)" ] || echo data`;

/** How long to wait for a starting server to find its primary. After that, the server's status is reported as it is. */
const settleSeconds = 45;

/** Returns a member's current status, covering its packages, volume, data and server. Changes nothing. */
export async function observe(cluster: MongoDbContext, member: Member): Promise<Status> {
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
  return { is: "up", ...(await observeView(guest, cluster, { ...server, told: replication })), current, ...prepared };
}

async function observeVolume(
  guest: Guest,
  cluster: MongoDbContext,
  member: Member,
  unit: string,
): Promise<ObservedVolume | UnusableVolumeStatus> {
  if (hasVolume(member.name))
    return observeMemberVolume(guest, cluster, member, {
      below: detectDataScript,
      ...(!isUnitDown(unit) && { server: `MongoDB is ${unit}` }),
    });
  const isHeld = (await guest.probe(sh`[ ! -e ${routerHoldFile} ] || echo held`)) !== "";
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
  catalog?: CatalogReplies;
}

type FeatureVersionReply = Reply & { featureCompatibilityVersion?: { version: string } };

export async function queryServerState(guest: Guest): Promise<ServerState> {
  const unit = await readUnitState(guest, systemdUnitOf(guest.name));
  if (unit !== "active") return { unit };
  if (!hasVolume(guest.name)) {
    // Ping without authenticating, because a login on a router depends on the config servers.
    const status = await pingWithoutLogin(guest);
    return { unit, told: { status, state: status.ok === 1 ? "routes" : undefined } };
  }
  const isConfig = roleOf(guest.name) === "config";
  const [status, config, features, ...catalog] = await runReadCommands<
    [ReplSetStatus, ReplSetConfigReply, FeatureVersionReply, ...CatalogReplies]
  >(
    guest,
    ...replicaSetQueries,
    { getParameter: 1, featureCompatibilityVersion: 1 },
    ...(isConfig ? catalogQueries : []),
  );
  const replication = parseReplicationInfo(status, config);
  if (!hasAllData(replication)) return { unit, told: replication };
  return {
    unit,
    told: replication,
    features: features.featureCompatibilityVersion?.version,
    ...(isConfig && { catalog }),
  };
}

/**
 * Queries the state of MongoDB on a member. If the server is starting or sees no primary, first waits for that to
 * change, for up to `settleSeconds`.
 */
async function queryServerOnceSettled(guest: Guest): Promise<ServerState> {
  let last!: ServerState;
  const waitOptions = { seconds: settleSeconds, every: 2000, log: guest.log };
  await eventually("MongoDB to be either ready or stopped", waitOptions, async () => {
    last = await queryServerState(guest);
    if (!last.told) return isUnitDown(last.unit) || `its unit is ${last.unit}`;
    return (
      last.told.state !== "secondary" ||
      reportedPrimaryHost(last.told) !== undefined ||
      "its replica set has no primary"
    );
  }).catch((error) => {
    if (!(error instanceof TimedOut || error instanceof Interrupted)) throw error;
  });
  return last;
}

/** Returns what a running server reports about itself and its replica set. Hosts are translated to member names. */
async function observeView(
  guest: Guest,
  cluster: MongoDbContext,
  server: ServerState & { told: ReplicationInfo },
): Promise<Omit<ServerView, "current">> {
  const { told: replication, features, catalog } = server;
  return {
    state: replication.state!,
    ...replicaSetView(cluster, replication),
    ...(catalog && { sharding: parseShardingState(catalog) }),
    ...(features && { features }),
    // Only the primary is checked, because secondaries replicate its accounts.
    secured: replication.state !== "primary" || (await hasDesiredPasswords(cluster, guest)),
    ...(hasVolume(guest.name) && { space: await measureDiskUsage(guest, dataPath, ["journal", "diagnostic.data"]) }),
  };
}

/** Returns the members of a server's replica set, and the server's last applied optime. */
function replicaSetView(
  cluster: MongoDbContext,
  replication: ReplicationInfo,
): Pick<ServerView, "voters" | "others" | "set" | "optime" | "away" | "hasNoPrimary"> {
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
  const { server, families, packages } = softwareOf(spec.options, member.name);
  const missing = await missingPackages(guest, packages);
  const answers = parseKeyValues(
    await guest.probe(
      [
        printServerVersionAndGuardScript(server.name),
        printUnheldPackageScript(families),
        printUpgradeMarkerScript,
        `echo "options=$(base64 -w 0 ${optionsFile} 2>/dev/null)"`,
        `echo "running=$(head -n 1 ${runningOptionsFile} 2>/dev/null)"`,
        `[ -s ${keyFile} ] || echo keyless=yes`,
        printCertificatesScript(configDirectory, optionsFile, "Certificates of the authority"),
      ].join("\n"),
    ),
  );
  const options = Buffer.from(answers.options ?? "", "base64").toString();
  return {
    ...parsePackageStatus(answers, missing, cluster),
    configured: !answers.keyless && options === renderOptionsFile(spec, member, authority),
    current: answers.running === settingsHashHeader(spec.options, member.name) && isUpgraded(answers, cluster),
    ...parseCertificateStatus(answers, cluster),
  };
}
