import { Refused } from "../../errors";
import { waitUntil, type ProgressCounters } from "../../waiting";
import { closePort } from "../../guest/closedPort";
import { allowUnverifiedStartScript } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh, enableUnitScript } from "../../guest/shell";
import { measureVolumeIo } from "../../guest/traffic";
import { isUnitConfirmedStopped, readUnitState } from "../../guest/unit";
import { observeDataVolume, writeVolumeMarker, clearMemberStoppedMark } from "../../guest/volume";
import { allMemberNames } from "../../member/runContext";
import { refuseIfVersionDiffersFromCluster } from "../../member/versions";
import type { Member } from "../../planning/spec";
import { clientPort, dataPath, cassandraYamlPath, renderCassandraYaml, serverPackage } from "./configuration";
import type { CassandraContext } from "./cql";
import { recordInitialSstableVersion } from "./sstableVersion";
import { waitForHealthyRing, findMembersAcceptingClients, throwIfServerExited, shortTimeoutSeconds } from "./gates";
import { writeAndApplySettings, type ActionHandler } from "./prepare";
import { readOperationMode, stallTimeoutSeconds } from "./streams";
import { oneTimeJvmOptionsFile, systemdUnitName } from "./unit";

/** Starts the server with systemd, and enables it at boot. `oneTimeOptions` are JVM options for this start only. */
export async function startServer(guest: Guest, oneTimeOptions = ""): Promise<void> {
  const options = `JVM_EXTRA_OPTS=${oneTimeOptions}`;
  await guest.run(
    [
      allowUnverifiedStartScript,
      sh`[ -d ${dataPath} ] || install -d -o cassandra -g cassandra -m 750 ${dataPath}`,
      oneTimeOptions === "" ? sh`rm -f ${oneTimeJvmOptionsFile}` : sh`echo ${options} >${oneTimeJvmOptionsFile}`,
      enableUnitScript(systemdUnitName),
      sh`systemctl reset-failed ${systemdUnitName} 2>/dev/null || true`,
      sh`systemctl start --no-block ${systemdUnitName}`,
    ].join("\n"),
  );
}

/**
 * Records on a member's volume that the member has joined the ring. From then on Cassandra starts at boot, unless its
 * data directory is empty.
 */
export async function markMemberAsJoined(cluster: CassandraContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  await recordInitialSstableVersion(guest);
  await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await writeAndApplySettings(cluster, member);
}

/**
 * The settings that the first start of a new ring leaves out. That start creates `system_auth` with
 * `default_keyspace_rf` replicas, and with more than one, no login would reach a quorum. The guardrails must not exceed
 * that setting.
 */
const needsSeveralMembers = /^(default_keyspace_rf|minimum_replication_factor_(warn|fail)_threshold)$/;

/** Bootstraps a ring of one member, which is its own seed. No other member may be running or have data. */
export const bootstrapRing: ActionHandler = async (cluster, member, step) => {
  await refuseIfOthersRunOrHaveData(cluster, member.name);
  const guest = await cluster.guest(member.name);
  await refuseIfVersionDiffersFromCluster(cluster, member, serverPackage);
  const { spec } = cluster;
  const settings = Object.entries(spec.options.configuration);
  const firstSettings = settings.filter(([key]) => !needsSeveralMembers.test(key));
  const firstSpec = { ...spec, options: { ...spec.options, configuration: Object.fromEntries(firstSettings) } };
  // Cassandra creates a superuser with a public password. The step `secure` drops it, and opens the port again.
  await closePort(guest, clientPort);
  await guest.write(cassandraYamlPath, renderCassandraYaml(firstSpec, member, cluster.authority, [member]), {
    mode: "600",
    owner: "cassandra:cassandra",
  });
  await startServer(guest);
  await waitForHealthyRing(cluster, [member.name], guest);
  await markMemberAsJoined(cluster, member);
  if (firstSettings.length === settings.length) return;
  await drainAndStop(guest);
  await startMember(cluster, member, step);
};

/** Refuses to bootstrap while another member is running or has data, because two separate rings would accept writes. */
async function refuseIfOthersRunOrHaveData(cluster: CassandraContext, first: string): Promise<void> {
  for (const other of [...cluster.spec.members, ...cluster.leaving].filter(({ name }) => name !== first)) {
    const guest = await cluster.guest(other.name);
    const state = await readUnitState(guest, systemdUnitName);
    const [{ hasHadData }] = await observeDataVolume(guest, cluster.spec.owner, other, ":");
    if (!isUnitConfirmedStopped(state) || hasHadData)
      throw new Refused(
        "cannot bootstrap a new ring while another member is running or has data",
        `Cassandra on ${other.name} is ${state}${hasHadData ? ", and its volume has held data" : ""}`,
        "run `pulumi up` again to plan from the current state",
      );
  }
}

/** Starts a member that already has its data, and waits until the ring sees it as up. */
export const startMember: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await refuseIfVersionDiffersFromCluster(cluster, member, serverPackage);
  await clearMemberStoppedMark(guest, cluster.spec.owner, member);
  await writeAndApplySettings(cluster, member);
  await startAndWaitForRing(cluster, member);
};

/** Starts a member with the data and the settings that it has, and waits until the ring sees it as up. */
export async function startAndWaitForRing(cluster: CassandraContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  await startServer(guest);
  await waitForStart(guest);
  const others = allMemberNames(cluster).filter((name) => name !== member.name);
  await waitForHealthyRing(cluster, [member.name], guest, { except: others });
  // The other members may still see it as down for a while.
  const listeningNames = await findMembersAcceptingClients(cluster);
  await waitForHealthyRing(cluster, listeningNames, guest, {
    except: others.filter((name) => !listeningNames.includes(name)),
  });
}

/** Measures a starting server's disk I/O, until it is back in the ring and receives clients' writes as a replica. */
const measureIoUntilInRing = async (guest: Guest): Promise<ProgressCounters> =>
  (await readOperationMode(guest)) === "NORMAL" ? {} : measureVolumeIo(guest);

/** Waits until a server has replayed its commit log and accepts clients. It times out only if disk activity stops. */
const waitForStart = (guest: Guest): Promise<void> =>
  waitUntil(
    `Cassandra on ${guest.name} to start`,
    { seconds: stallTimeoutSeconds, every: 2000, log: guest.log, progress: () => measureIoUntilInRing(guest) },
    async () => {
      await throwIfServerExited(guest);
      return (await readUnitState(guest, systemdUnitName)) === "active" || "it does not listen for clients yet";
    },
  );

/** Stops a server, after disconnecting its clients and flushing its data to disk with `nodetool drain`. */
export async function drainAndStop(guest: Guest): Promise<void> {
  await guest.run(
    sh`systemctl is-active --quiet ${systemdUnitName} && timeout ${shortTimeoutSeconds} sh -c 'nodetool disablebinary && nodetool drain' >/dev/null 2>&1 || true
timeout ${shortTimeoutSeconds} systemctl stop ${systemdUnitName}`,
  );
}
