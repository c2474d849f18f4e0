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
  const server = await (cluster.passive ? serverOf(guest) : settled(guest));
  const { unit, told } = server;
  const volume = await volumeOf(guest, cluster, member, unit);
  if ("is" in volume) return volume;
  const { current, ...software } = await installationOf(guest, cluster, member);
  const prepared: Prepared = { ...software, ...volume.marks };
  if (isDown(unit)) return { is: "down", data: volume.answer !== "", ...prepared };
  if (!told) return { is: "starting", ...prepared };
  if (told.state === undefined) return { is: "silent", why: `MongoDB runs: ${told.status.errmsg}`, ...prepared };
  return { is: "up", ...(await viewOf(guest, cluster, { ...server, told })), current, ...prepared };
}

async function volumeOf(guest: Guest, cluster: MongoDb, member: Member, unit: string): Promise<OwnVolume | Unseen> {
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

type Features = Reply & { featureCompatibilityVersion?: { version: string } };

export async function serverOf(guest: Guest): Promise<Server> {
  const unit = await stateOf(guest, unitOf(guest.name));
  if (unit !== "active") return { unit };
  if (!hasVolume(guest.name)) {
    // Ping without authenticating, because a login on a router depends on the config servers.
    const status = await knock(guest);
    return { unit, told: { status, state: status.ok === 1 ? "routes" : undefined } };
  }
  const isConfig = roleOf(guest.name) === "config";
  const [status, config, features, ...catalog] = await ask<[ReplSetStatus, Configured, Features, ...Catalog]>(
    guest,
    ...aboutSet,
    { getParameter: 1, featureCompatibilityVersion: 1 },
    ...(isConfig ? aboutCluster : []),
  );
  const told = toldBy(status, config);
  if (!hasAllData(told)) return { unit, told };
  return { unit, told, features: features.featureCompatibilityVersion?.version, ...(isConfig && { catalog }) };
}

/** Queries the server, first waiting up to `settleSeconds` if it is starting or its replica set has no primary. */
async function settled(guest: Guest): Promise<Server> {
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
async function viewOf(guest: Guest, cluster: MongoDb, server: Server & { told: Told }): Promise<Omit<View, "current">> {
  const { told, features, catalog } = server;
  return {
    state: told.state!,
    ...setIn(cluster, told),
    ...(catalog && { sharding: shardingIn(catalog) }),
    ...(features && { features }),
    // Only the primary is checked, because secondaries replicate its accounts.
    secured: told.state !== "primary" || (await isSecured(cluster, guest)),
    ...(hasVolume(guest.name) && { space: await spaceOn(guest, dataPath, ["journal", "diagnostic.data"]) }),
  };
}

/** Returns the members of a server's replica set, and the server's last applied optime. */
function setIn(
  cluster: MongoDb,
  told: Told,
): Pick<View, "voters" | "others" | "set" | "optime" | "away" | "hasNoPrimary"> {
  const { state, status, config } = told;
  if (!config) return { voters: [], others: [] };
  const namesWith = (hasVote: boolean) =>
    config.members.filter(({ votes }) => votes > 0 === hasVote).map(({ host }) => nameOf(cluster, host));
  const away = (status.members ?? []).filter(({ health }) => health === 0).map(({ name }) => nameOf(cluster, name));
  return {
    voters: namesWith(true).sort(),
    others: namesWith(false).sort(),
    set: config.settings?.replicaSetId?.$oid,
    optime: optimeIn(told),
    ...(state === "primary" && away.length > 0 && { away }),
    ...(state === "secondary" && primaryHostIn(told) === undefined && { hasNoPrimary: true }),
  };
}

/** Returns the state of a member's packages, settings and certificates. */
async function installationOf(guest: Guest, cluster: MongoDb, member: Member) {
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
