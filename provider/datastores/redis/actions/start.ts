import { dirname } from "node:path/posix";
import { allowUnverifiedStartScript } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { sh, enableUnitScript } from "../../../guest/shell";
import { observeDataVolume, writeVolumeMarker, mountPoint, clearMemberStoppedMark } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { memoizePerStep } from "../../../member/stepCoordination";
import { refuseIfVersionDiffersFromCluster } from "../../../member/versions";
import { waitForClusterAgreement } from "../cluster/agreement";
import { shortTimeoutSeconds, noProgressTimeoutSeconds, waitUntilResponding } from "../cluster/polling";
import { isCredentialMismatch, queryServer, type RedisContext } from "../cluster/client";
import { dataPath, nodesConfFile, vendorPackagesAndUser } from "../settings/configuration";
import type { ActionHandler } from "./prepare";

/**
 * Resets a member so that it starts empty, with a new node ID. Its old data directory is renamed, not deleted. This
 * step is used only when the member's keys are already lost, or other members have them.
 */
export const resetMemberData: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const backupPath = `${dataPath}.emptied-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;
  // Move the data aside before resetting the volume's marker file. Otherwise an interruption could let the server start
  // with its old node ID.
  await guest.run(sh`[ ! -e ${dataPath} ] || mv -T ${dataPath} ${backupPath}
sync -f ${mountPoint}`);
  await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: false, left: false });
};

/**
 * Starts a member's server and waits until it responds. A server with data keeps its node ID, and an empty one gets a
 * new ID.
 */
export const startMember: ActionHandler = async (cluster, member, step) => {
  const { owner, options } = cluster.spec;
  const guest = await cluster.guest(member.name);
  await refuseIfVersionDiffersFromCluster(cluster, member, { name: vendorPackagesAndUser(options).server });
  // When a stopped cluster starts again, the replicas wait until the primaries agree on the cluster state.
  if (step.argument === "replicas")
    await memoizePerStep(step, "wait for the primaries to agree", () =>
      waitForClusterAgreement(cluster, allMemberNames(cluster), guest),
    );
  await clearMemberStoppedMark(guest, owner, member);
  const [{ hasHadData, left }] = await observeDataVolume(guest, owner, member, ":");
  // The member left the cluster and others have its keys, so it comes back as a new node.
  if (left) await resetMemberData(cluster, member, { do: "clean", on: [member.name] });
  // The server may still run with the credentials of an aborted creation. It never had data, so it can restart without
  // safety checks.
  const hasStaleCredentials = !hasHadData && (await hasUnknownCredentials(cluster, guest));
  await guest.run(startCommands(cluster, hasStaleCredentials ? "restart" : "start"));
  await waitUntilResponding(cluster, guest, hasHadData ? noProgressTimeoutSeconds : shortTimeoutSeconds);
};

/** Returns whether connecting to the server fails because of a wrong password or an untrusted certificate. */
const hasUnknownCredentials = async (cluster: RedisContext, guest: Guest): Promise<boolean> =>
  isCredentialMismatch((await queryServer(guest, cluster.authority)).why);

/**
 * Returns shell commands that start the server and enable it at boot. They also make writes to `nodes.conf`
 * synchronous.
 */
function startCommands({ spec }: RedisContext, verb: "start" | "restart"): string {
  const { server, user } = vendorPackagesAndUser(spec.options);
  const syncDirectory = dirname(`${dataPath}/${nodesConfFile}`);
  return [
    allowUnverifiedStartScript,
    sh`[ -d ${dataPath} ] || install -d -o ${user} -g ${user} -m 700 ${dataPath}`,
    sh`[ -d ${syncDirectory} ] || install -d -o ${user} -g ${user} -m 700 ${syncDirectory}`,
    sh`xfs_io -c "chattr +s" ${syncDirectory}`,
    enableUnitScript(server),
    sh`systemctl reset-failed ${server} 2>/dev/null || true`,
    sh`systemctl ${verb} --no-block ${server}`,
  ].join("\n");
}
