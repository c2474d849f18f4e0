import { TimedOut } from "../../errors";
import { waitUntil, WaitCancelled } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { findMissingPackages } from "../../guest/packages";
import { parseKeyValues } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
import { mountPoint } from "../../guest/volume";
import { allMemberNames } from "../../member/runContext";
import { measureDiskUsage } from "../../member/dataDirectory";
import {
  parseCertificateStatus,
  observeMemberVolume,
  parsePackageStatus,
  printCertificateStatusScript,
  printInstallStatusScript,
  printPackageNotOnHoldScript,
} from "../../member/observe";
import { newestVersionShellWord } from "../../member/stagedSettings";
import { hasTuning, printTuningStatusScript } from "../../member/tuning/service";
import { isPackageUpgradeApplied, printLastUpgradeHashScript } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import {
  deriveProviderRoleLogins,
  dataDirectoryName,
  dataPath,
  configDirectory,
  renderConfigHashLine,
  cassandraYamlPath,
  renderCassandraYaml,
  requiredAptPackages,
  rackPropertiesFile,
  renderRackProperties,
  runningConfigSnapshotPath,
  serverPackage,
} from "./configuration";
import { canLogIn, queryIfLoginWorks, AuthenticationUnavailable, type CassandraContext } from "./cql";
import { gcGraceQuery, parseShortGcGrace } from "./downtime";
import { sstableVersionFile } from "./sstableVersion";
import { findMembersWithClosedCqlPort, memberNameByAddress } from "./gates";
import { readNodetoolOutput, readClusterInfo, replicationFactorsOf, type ClusterInfo } from "./nodetool";
import { retryServiceCheckScript } from "./retryService";
import { seedsForMember } from "./seeds";
import type { HostStatus, Status, RingView } from "./status";
import { tuningProfile } from "./tuning";
import { isJoiningRing } from "./streams";
import { systemdUnitName } from "./unit";

/** The name of an empty file at the root of the data volume. It exists while the member needs `nodetool cleanup`. */
const surplus = ".surplus";
export const cleanupNeededFlagFile = `${mountPoint}/${surplus}`;

/** A script that prints whether the volume has data, whether it needs a cleanup, and its recorded SSTable version. */
const printDataStateScript = `[ -z "$(ls -A "$root/${dataDirectoryName}/data" 2>/dev/null)" ] || echo data=yes
[ ! -e "$root/${surplus}" ] || echo surplus=yes
echo "files=$(cat "$root/${sstableVersionFile}" 2>/dev/null)"`;

/** How long to wait, in seconds, for a starting server to find the other members before its status is read. */
const settleSeconds = 90;

/** Returns a member's status: its packages, volume, data and server. Changes nothing. */
export async function observeMemberStatus(cluster: CassandraContext, member: Member): Promise<Status> {
  const guest = await cluster.guest(member.name);
  const {
    state,
    told: info,
    why,
  } = await (cluster.passive ? observeServer(guest) : observeSettledServer(cluster, guest));
  const down = isUnitDown(state);
  const volume = await observeMemberVolume(guest, cluster, member, {
    below: printDataStateScript,
    ...(!down && { server: `Cassandra is ${state}` }),
  });
  if ("is" in volume) return volume;
  const { current, hasRetry, ...software } = await observeSoftware(guest, cluster, member, volume.marks.hasHadData);
  const { data, surplus, files } = parseKeyValues(volume.answer);
  const { held, ...marks } = volume.marks;
  const prepared: HostStatus = {
    ...software,
    ...marks,
    ...(held && { held: true as const }),
    ...(surplus === "yes" && { surplus: true as const }),
    ...(files && { files }),
  };
  if (down) return { is: "down", data: data === "yes", ...prepared };
  if (await hasStoppedServing(cluster, member, { state, told: info }))
    return {
      is: "silent",
      why: "Cassandra runs, but was drained or has stopped serving after a disk error: `sudo systemctl restart cassandra` brings it back",
      withdrawn: true,
      ...prepared,
    };
  if (info) {
    const view = await buildRingView(cluster, member, info, state === "activating");
    // Require the retry service only on a member that responds. An unresponsive one would be restarted for lacking it.
    return { is: "up", ...view, current, ...prepared, configured: prepared.configured && hasRetry };
  }
  if (state !== "active") return { is: "starting", ...prepared };
  return { is: "silent", why: `Cassandra is ${state} and does not answer nodetool: ${why}`, ...prepared };
}

/**
 * Checks whether a running server has shut down both gossip and its client port, for example after a drain. Such a
 * server needs a restart, although `nodetool status` still shows it as normal.
 *
 * Throws if only the client port is closed. That server still accepts writes as a replica, so it has not stopped
 * serving, and `nodetool enablebinary` reopens the port.
 */
async function hasStoppedServing(
  cluster: CassandraContext,
  { name, address }: Member,
  { state, told: info }: Omit<ServerState, "why">,
): Promise<boolean> {
  if (state !== "active" || stateFromStatusCode(info?.ring[address]?.letters) !== "normal") return false;
  if ((await findMembersWithClosedCqlPort(cluster, [name])).length === 0) return false;
  if ((await readNodetoolOutput("statusgossip", await cluster.guest(name))).includes("not running")) return true;
  throw new Error("Cassandra does not listen for clients: run `sudo nodetool enablebinary` there");
}

/** Returns a member's view of itself and of the ring, by member name. `isStreaming` means that it is still joining. */
async function buildRingView(
  cluster: CassandraContext,
  member: Member,
  info: ClusterInfo,
  isStreaming: boolean,
): Promise<Omit<RingView, "current">> {
  const guest = await cluster.guest(member.name);
  const self = info.ring[member.address];
  const state = isStreaming ? "joining" : stateFromStatusCode(self?.letters);
  const isNormal = state === "normal";
  return {
    id: self?.id ?? "",
    rack: self?.rack ?? "",
    state,
    ring: Object.fromEntries(
      Object.entries(info.ring).map(([address, { letters: statusCode }]) => [
        memberNameByAddress(cluster, address),
        statusCode,
      ]),
    ),
    ...replicationFactorsOf(info),
    ...(isNormal ? await observeThroughCql(cluster, guest, member) : { secured: false }),
    space: await measureDiskUsage(guest, `${dataPath}/data`),
  };
}

/** Converts a member's own status code to its state. A member that is missing from its own ring is decommissioned. */
function stateFromStatusCode(statusCode: string | undefined): RingView["state"] {
  if (statusCode === undefined) return "gone";
  return ({ J: "joining", L: "leaving" } as const)[statusCode[1]!] ?? "normal";
}

/**
 * Checks whether both the `admin` role and this package's own role can log in with their desired passwords. The second
 * login also reads the tables' `gc_grace_seconds`.
 */
async function observeThroughCql(
  { passwords, authority }: CassandraContext,
  guest: Guest,
  member: Member,
): Promise<Pick<RingView, "secured" | "shortGcGrace">> {
  const providerAccount = deriveProviderRoleLogins(authority)[0]!;
  try {
    const output = await queryIfLoginWorks(guest, member, providerAccount, gcGraceQuery);
    const shortGcGrace = parseShortGcGrace(output ?? "");
    return {
      secured: output !== undefined && (await canLogIn(guest, member, { name: "admin", password: passwords[0] })),
      ...(Object.keys(shortGcGrace).length > 0 && { shortGcGrace }),
    };
  } catch (error) {
    // Still report this member's status, so that the plan can start the members that hold the accounts' replicas.
    if (error instanceof AuthenticationUnavailable) return { secured: false };
    throw error;
  }
}

interface ServerState {
  state: string;
  told?: ClusterInfo;
  why: string;
}

/**
 * Returns the state of Cassandra's systemd unit, and the server's view of the cluster. A server that is still starting
 * is queried only if it is joining the ring.
 */
async function observeServer(guest: Guest): Promise<ServerState> {
  const state = await readUnitState(guest, systemdUnitName);
  if (state === "activating" && !(await isJoiningRing(guest)))
    return { state, why: "it does not listen for clients yet" };
  return { state, ...(isUnitDown(state) ? { why: "" } : await readClusterInfo(guest)) };
}

/** Returns the server's state, after giving starting members time to discover each other. */
async function observeSettledServer(cluster: CassandraContext, guest: Guest): Promise<ServerState> {
  let last: ServerState = { state: "", why: "" };
  await waitUntil("Cassandra to rejoin its ring or stop", { seconds: settleSeconds, log: guest.log }, async () => {
    last = await observeServer(guest);
    if (!last.told) return isUnitDown(last.state) || `it is ${last.state}: ${last.why}`;
    const returning = await findReturningMembers(cluster, last.told);
    return returning.length === 0 || `it still sees ${returning.join(", ")} as down`;
  }).catch((error) => {
    if (!(error instanceof TimedOut || error instanceof WaitCancelled)) throw error;
  });
  return last;
}

/**
 * Returns the members that `ring` lists as down although Cassandra is starting or running on them. Gossip should soon
 * report them as up. Joining members are excluded, because they stay listed as down until they have their data.
 */
async function findReturningMembers(cluster: CassandraContext, { ring }: ClusterInfo): Promise<string[]> {
  const down = Object.keys(ring)
    .filter((address) => ring[address]!.letters === "DN")
    .map((address) => memberNameByAddress(cluster, address))
    .filter((name) => allMemberNames(cluster).includes(name));
  const isReturning = async (name: string) => {
    const guest = await cluster.guest(name);
    if ((await readUnitState(guest, systemdUnitName)) === "activating") return !(await isJoiningRing(guest));
    return (await findMembersWithClosedCqlPort(cluster, [name])).length === 0;
  };
  const answers = await Promise.all(down.map((name) => isReturning(name).catch(() => false)));
  return down.filter((_, index) => answers[index]);
}

/**
 * Compares a member's packages, settings and certificates with the desired ones. The desired seed list depends on
 * `hasHadData`, because a member that has never had data must not list itself as a seed.
 */
async function observeSoftware(guest: Guest, cluster: CassandraContext, member: Member, hasHadData: boolean) {
  const { spec, authority } = cluster;
  const missing = await findMissingPackages(guest, requiredAptPackages);
  const answers = parseKeyValues(
    await guest.probe(
      [
        printInstallStatusScript(serverPackage.name),
        printPackageNotOnHoldScript([serverPackage.name]),
        printLastUpgradeHashScript,
        printTuningStatusScript,
        retryServiceCheckScript,
        `echo "options=$(base64 -w 0 ${newestVersionShellWord(cassandraYamlPath)} 2>/dev/null)"`,
        `echo "rack=$(base64 -w 0 ${rackPropertiesFile} 2>/dev/null)"`,
        `echo "running=$(head -n 1 ${runningConfigSnapshotPath} 2>/dev/null)"`,
        printCertificateStatusScript(
          configDirectory,
          newestVersionShellWord(cassandraYamlPath),
          "Certificates of the authority",
        ),
      ].join("\n"),
    ),
  );
  const decodeBase64 = (value = "") => Buffer.from(value, "base64").toString();
  return {
    ...parsePackageStatus(answers, missing, cluster),
    configured:
      !answers.keyless &&
      hasTuning(answers, tuningProfile(spec.options)) &&
      decodeBase64(answers.options) ===
        renderCassandraYaml(spec, member, authority, seedsForMember(spec.members, member, hasHadData)) &&
      decodeBase64(answers.rack) === renderRackProperties(spec.options, member.name),
    hasRetry: answers.retry === "yes",
    current: answers.running === renderConfigHashLine(spec.options) && isPackageUpgradeApplied(answers, cluster),
    ...parseCertificateStatus(answers, cluster),
  };
}
