import { TimedOut } from "../../errors";
import { eventually, Interrupted } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { missingPackages } from "../../guest/packages";
import { assignments, sh } from "../../guest/shell";
import { isDown, stateOf } from "../../guest/unit";
import { spaceOn } from "../../member/data";
import {
  certificatesIn,
  lookAtOwnVolume,
  packagesIn,
  tellCertificates,
  tellInstalled,
  tellUnheld,
  type OwnVolume,
  type Unseen,
} from "../../member/observe";
import { isUpgraded, tellUpgraded } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { isSecured } from "./accounts";
import { aboutCluster, shardingIn, type Catalog } from "./catalog";
import {
  dataDirectory,
  dataPath,
  folder,
  header,
  heldFile,
  keyFile,
  nameOf,
  optionsFile,
  optionsText,
  runningFile,
  type MongoDb,
} from "./configuration";
import {
  aboutSet,
  hasAllData,
  optimeIn,
  primaryHostIn,
  toldBy,
  type Configured,
  type ReplSetStatus,
  type Told,
} from "./replication";
import { hasVolume, roleOf } from "./roles";
import { ask, knock, type Reply } from "./shell";
import type { Prepared, Status, View } from "./status";
import { softwareOf, unitOf } from "./vendor";

/** A shell snippet that prints "data" if the data directory below `$root` is not empty. */
export const lookAtData = `[ -z "$(ls -A "$root/${dataDirectory}" 2>/dev/null)" ] || echo data`;

/** The time that a starting server gets to find its primary before its status is reported. */
const settleSeconds = 45;

/** Returns a member's current status, covering its packages, volume, data and server. Changes nothing. */
export async function observe(cluster: MongoDb, member: Member): Promise<Status> {
  const guest = await cluster.guest(member.name);
  const server = await (cluster.passive ? serverOf(guest) : queryServerOnceSettled(guest));
  const { unit, told: replication } = server;
  const volume = await observeVolume(guest, cluster, member, unit);
  if ("is" in volume) return volume;
  const { current, ...software } = await observeInstallation(guest, cluster, member);
  const prepared: Prepared = { ...software, ...volume.marks };
  if (isDown(unit)) return { is: "down", data: volume.answer !== "", ...prepared };
  if (!replication) return { is: "starting", ...prepared };
  if (replication.state === undefined)
    return { is: "silent", why: `MongoDB runs: ${replication.status.errmsg}`, ...prepared };
  return { is: "up", ...(await observeView(guest, cluster, { ...server, told: replication })), current, ...prepared };
}

async function observeVolume(
  guest: Guest,
  cluster: MongoDb,
  member: Member,
  unit: string,
): Promise<OwnVolume | Unseen> {
  if (hasVolume(member.name))
    return lookAtOwnVolume(guest, cluster, member, {
      below: lookAtData,
      ...(!isDown(unit) && { server: `MongoDB is ${unit}` }),
    });
  const isHeld = (await guest.probe(sh`[ ! -e ${heldFile} ] || echo held`)) !== "";
  return { marks: { mounted: false, hasHadData: false, left: false, ...(isHeld && { held: true }) }, answer: "" };
}

/** The state of a member's systemd unit, and the server's replies if the unit is active. */
export interface Server {
  unit: string;
  /** The replication state that the server reports. */
  told?: Told;
  /** The feature compatibility version. */
  features?: string;
  /** The shard list and balancer state. Set only for a config server. */
  catalog?: Catalog;
}

type FeatureVersionReply = Reply & { featureCompatibilityVersion?: { version: string } };

export async function serverOf(guest: Guest): Promise<Server> {
  const unit = await stateOf(guest, unitOf(guest.name));
  if (unit !== "active") return { unit };
  if (!hasVolume(guest.name)) {
    // Ping without authenticating, because a login on a router depends on the config servers.
    const status = await knock(guest);
    return { unit, told: { status, state: status.ok === 1 ? "routes" : undefined } };
  }
  const isConfig = roleOf(guest.name) === "config";
  const [status, config, features, ...catalog] = await ask<
    [ReplSetStatus, Configured, FeatureVersionReply, ...Catalog]
  >(guest, ...aboutSet, { getParameter: 1, featureCompatibilityVersion: 1 }, ...(isConfig ? aboutCluster : []));
  const replication = toldBy(status, config);
  if (!hasAllData(replication)) return { unit, told: replication };
  return {
    unit,
    told: replication,
    features: features.featureCompatibilityVersion?.version,
    ...(isConfig && { catalog }),
  };
}

/** Queries the server, first waiting up to `settleSeconds` if it is starting or its replica set has no primary. */
async function queryServerOnceSettled(guest: Guest): Promise<Server> {
  let last!: Server;
  const waitOptions = { seconds: settleSeconds, every: 2000, log: guest.log };
  await eventually("MongoDB to be either ready or stopped", waitOptions, async () => {
    last = await serverOf(guest);
    if (!last.told) return isDown(last.unit) || `its unit is ${last.unit}`;
    return (
      last.told.state !== "secondary" || primaryHostIn(last.told) !== undefined || "its replica set has no primary"
    );
  }).catch((error) => {
    if (!(error instanceof TimedOut || error instanceof Interrupted)) throw error;
  });
  return last;
}

/** Returns a member's view of itself and its replica set, with hosts translated to member names. */
async function observeView(
  guest: Guest,
  cluster: MongoDb,
  server: Server & { told: Told },
): Promise<Omit<View, "current">> {
  const { told: replication, features, catalog } = server;
  return {
    state: replication.state!,
    ...replicaSetView(cluster, replication),
    ...(catalog && { sharding: shardingIn(catalog) }),
    ...(features && { features }),
    // Only the primary is checked, because secondaries replicate its accounts.
    secured: replication.state !== "primary" || (await isSecured(cluster, guest)),
    ...(hasVolume(guest.name) && { space: await spaceOn(guest, dataPath, ["journal", "diagnostic.data"]) }),
  };
}

/** Returns the members of a server's replica set, and the server's last applied optime. */
function replicaSetView(
  cluster: MongoDb,
  replication: Told,
): Pick<View, "voters" | "others" | "set" | "optime" | "away" | "hasNoPrimary"> {
  const { state, status, config } = replication;
  if (!config) return { voters: [], others: [] };
  const namesByVote = (hasVote: boolean) =>
    config.members.filter(({ votes }) => votes > 0 === hasVote).map(({ host }) => nameOf(cluster, host));
  const away = (status.members ?? []).filter(({ health }) => health === 0).map(({ name }) => nameOf(cluster, name));
  return {
    voters: namesByVote(true).sort(),
    others: namesByVote(false).sort(),
    set: config.settings?.replicaSetId?.$oid,
    optime: optimeIn(replication),
    ...(state === "primary" && away.length > 0 && { away }),
    ...(state === "secondary" && primaryHostIn(replication) === undefined && { hasNoPrimary: true }),
  };
}

/** Returns the state of a member's packages, settings and certificates. */
async function observeInstallation(guest: Guest, cluster: MongoDb, member: Member) {
  const { spec, authority } = cluster;
  const { server, families, packages } = softwareOf(spec.options, member.name);
  const missing = await missingPackages(guest, packages);
  const answers = assignments(
    await guest.probe(
      [
        tellInstalled(server.name),
        tellUnheld(families),
        tellUpgraded,
        `echo "options=$(base64 -w 0 ${optionsFile} 2>/dev/null)"`,
        `echo "running=$(head -n 1 ${runningFile} 2>/dev/null)"`,
        `[ -s ${keyFile} ] || echo keyless=yes`,
        tellCertificates(folder, optionsFile, "Certificates of the authority"),
      ].join("\n"),
    ),
  );
  const options = Buffer.from(answers.options ?? "", "base64").toString();
  return {
    ...packagesIn(answers, missing, cluster),
    configured: !answers.keyless && options === optionsText(spec, member, authority),
    current: answers.running === header(spec.options, member.name) && isUpgraded(answers, cluster),
    ...certificatesIn(answers, cluster),
  };
}
