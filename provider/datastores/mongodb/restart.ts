import { readUnitState } from "../../guest/unit";
import { downloadMajorVersion } from "../../member/majorUpgrade";
import type { StagedRestart } from "../../member/stagedSettings";
import { downloadPendingUpgrade } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import { serverConfigFile, type MongoDbContext } from "./configuration";
import { waitForHealthyReplicaSet } from "./healthChecks";
import { configureMember, installationFor, type ActionHandler } from "./prepare";
import { memberHasDataVolume } from "./roles";
import { pingWithoutLogin } from "./mongosh";
import { startMemberWithExistingData, stopServer } from "./start";
import { softwareForMember, systemdUnitOf } from "./vendor";
import { stepDown } from "./votes";

/**
 * Stops MongoDB on a member without disrupting its replica set. First waits until the set is healthy. If the member is
 * the primary, it also steps down before it stops.
 */
async function stopSafely(cluster: MongoDbContext, member: Member): Promise<void> {
  if (memberHasDataVolume(member.name)) {
    await waitForHealthyReplicaSet(cluster, member.name);
    await stepDown(cluster, member);
  }
  await stopServer(await cluster.guest(member.name));
}

/** The file that a restart installs, and the start that follows if the previous file has to be restored. */
export const stagedRestart: StagedRestart<MongoDbContext> = {
  targets: (_, { name }) => ({ unit: systemdUnitOf(name), files: [serverConfigFile] }),
  start: (cluster, member) => startMemberWithExistingData(cluster, member, { do: "start", on: [member.name] }),
};

/** Restarts a member to apply its new settings, its new flavor or a package upgrade. */
export const restartMember: ActionHandler = async (cluster, member, step) => {
  if (step.argument === "silent") return restartIfSilent(cluster, member, step);
  const upgrade = await downloadPendingUpgrade(cluster, member, installationFor(cluster.spec.options, member.name));
  await stopSafely(cluster, member);
  const failure = await upgrade();
  if (step.do === "resize") await cluster.resize!(member);
  await startMemberWithExistingData(cluster, member, step);
  if (memberHasDataVolume(member.name)) await waitForHealthyReplicaSet(cluster, member.name);
  if (failure) throw failure;
};

/**
 * Restarts an unresponsive server with the desired settings. Does nothing if the server responds again by now. Unlike a
 * normal restart, this does not wait for a healthy replica set before it stops the server.
 */
const restartIfSilent: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const isRunning =
    (await readUnitState(guest, softwareForMember(cluster.spec.options, member.name).unit)) === "active";
  if (isRunning && (await pingWithoutLogin(guest)).ok === 1) return;
  await stopServer(guest);
  await configureMember(cluster, member, step);
  await startMemberWithExistingData(cluster, member, step);
};

/** Changes the flavor of a member's Nova server. A running member is stopped safely first, and restarted after. */
export const resizeMemberServer: ActionHandler = async (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restartMember(cluster, member, step);

/** Stops a member and rebuilds its server's root disk from the desired image. */
export const rebuildMemberServer: ActionHandler = async (cluster, member, step) => {
  if (step.argument !== "idle") await stopSafely(cluster, member);
  await cluster.rebuild!(member);
};

export const shutDownForUpgrade: ActionHandler = async (cluster, member) => {
  await downloadMajorVersion(cluster, member, installationFor(cluster.spec.options, member.name));
  await stopSafely(cluster, member);
};
