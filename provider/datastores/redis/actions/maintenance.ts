import { allowUnverifiedStartScript, recordDataVersionScript } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { parseMajorVersion, readInstalledVersion } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { awaitAndLogReconfiguration } from "../../../guest/unresponsive";
import { allMemberNames } from "../../../member/runContext";
import type { StagedRestart } from "../../../member/stagedSettings";
import { downloadPendingUpgrade } from "../../../member/upgrade";
import { waitForClusterAgreement } from "../cluster/agreement";
import {
  getServerViewOrThrow,
  noProgressTimeoutSeconds,
  queryServers,
  waitUntilResponding,
  type ServerViews,
} from "../cluster/polling";
import { queryServer, type RedisContext } from "../cluster/client";
import { configFile, vendorPackagesAndUser } from "../settings/configuration";
import { waitForReplicasToResync, waitUntilSynced } from "../failover/replication";
import { findSelfNode } from "../cluster/nodes";
import { applyConfiguration, configureSystemdUnit, serverPackages, type ActionHandler } from "./prepare";
import { connectedReplicasOf } from "./stopChecks";
import { startMember } from "./start";
import { stopServerSafely } from "../failover/stopAndPromote";

/** Restarts a member to apply pending settings or a package upgrade. */
export const restartMember: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  // An unresponsive server may respond intermittently. If it accepts the settings live, it needs no restart.
  const respondsAgain = step.argument === "silent" && (await queryServer(guest, cluster.authority)).said;
  if (respondsAgain && (await awaitAndLogReconfiguration(guest, applyConfiguration(cluster, member, step)))) return;
  // The repair of an unresponsive server must not depend on a package repository, so its upgrade waits for a later
  // restart.
  const packages = serverPackages(cluster.spec.options);
  const upgrade = step.argument === "silent" ? undefined : await downloadPendingUpgrade(cluster, member, packages);
  const before = await stopServerSafely({ cluster, guest, step }, "restart");
  const failure = await upgrade?.();
  if (step.do === "resize") await cluster.resize!(member);
  await startAndWaitForShard(cluster, await cluster.guest(member.name), before);
  if (failure) throw failure;
};

/** The file that a restart installs, and the start that follows if the previous file has to be restored. */
export const stagedRestart: StagedRestart<RedisContext> = {
  targets: ({ spec }) => ({ unit: serverPackages(spec.options).unit, files: [configFile] }),
  start: (cluster, member) => startMember(cluster, member, { do: "start", on: [member.name] }),
};

/**
 * Starts a server after a brief stop, and waits until replication in its shard has caught up. Until then, no replica
 * could take over. `before` holds what the servers reported before the stop.
 */
async function startAndWaitForShard(cluster: RedisContext, guest: Guest, before: ServerViews): Promise<void> {
  const { server } = vendorPackagesAndUser(cluster.spec.options);
  // systemd reports the start only after the data are loaded. Do not block here, because the wait below tracks that
  // progress.
  await guest.run([allowUnverifiedStartScript, sh`systemctl start --no-block ${server}`].join("\n"));
  await waitUntilResponding(cluster, guest, noProgressTimeoutSeconds);
  const { id, nodes } = getServerViewOrThrow(await queryServers(cluster, [guest.name]), guest.name);
  const { of } = findSelfNode(nodes);
  if (of !== undefined) await waitUntilSynced(cluster, guest, of);
  else await waitForReplicasToResync(cluster, guest, id, connectedReplicasOf(id, before));
  await waitForClusterAgreement(cluster, allMemberNames(cluster), guest);
}

/**
 * Resizes a member's OpenStack server. If Redis is running, it is stopped before the resize and started again
 * afterwards.
 */
export const resizeMemberServer: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restartMember(cluster, member, step);

/** Rebuilds a member's OpenStack server from the desired image. If Redis is running, it is stopped first. */
export const rebuildMemberServer: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { server } = vendorPackagesAndUser(cluster.spec.options);
  const { version } = cluster.spec.options;
  const installed = parseMajorVersion(await readInstalledVersion(guest, server));
  const isMajorUpgrade = installed !== undefined && version !== undefined && installed !== version;
  if (isMajorUpgrade) await configureSystemdUnit(cluster, guest);
  if (step.argument !== "idle") await stopServerSafely({ cluster, guest, step }, "restart");
  // Record on the volume which version last opened the data, before a different version can open them.
  if (isMajorUpgrade) await guest.run(recordDataVersionScript);
  await cluster.rebuild!(member);
};
