import { allMemberNames } from "../../member/runContext";
import { downloadMajorVersion } from "../../member/majorUpgrade";
import type { StagedRestart } from "../../member/stagedSettings";
import { downloadPendingUpgrade } from "../../member/upgrade";
import { cassandraYamlPath } from "./configuration";
import type { CassandraContext } from "./cql";
import { configureMember, installationTargets, type ActionHandler } from "./prepare";
import { waitForHealthyRing, findMembersAcceptingClients, findServingMembers } from "./gates";
import { startAndWaitForRing, startMember, drainAndStop } from "./start";
import { systemdUnitName, unitFilePath } from "./unit";

/** The files that a restart installs, and the start that follows if the previous files have to be restored. */
export const stagedRestart: StagedRestart<CassandraContext> = {
  targets: () => ({ unit: systemdUnitName, files: [unitFilePath, cassandraYamlPath] }),
  start: startAndWaitForRing,
};

/**
 * Restarts Cassandra on a member, once all other members are up. Any pending resize or package upgrade is applied while
 * Cassandra is stopped.
 */
export const restartMember: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const isSilent = step.argument === "silent";
  const available = await (isSilent ? findMembersAcceptingClients(cluster) : findServingMembers(cluster));
  if (isSilent && available.includes(member.name)) return;
  const others = available.filter((name) => name !== member.name);
  if (!isSilent) await waitForHealthyRing(cluster, [...others, member.name], guest, { idle: true });
  // Recovering an unresponsive server must not depend on a package repository, so its upgrade waits for a later
  // restart.
  const upgrade = isSilent ? undefined : await downloadPendingUpgrade(cluster, member, installationTargets);
  await drainAndStop(guest);
  if (isSilent) await configureMember(cluster, member, step);
  const failure = await upgrade?.();
  if (step.do === "resize") await cluster.resize!(member);
  await startMember(cluster, member, step);
  const except = allMemberNames(cluster).filter((name) => ![...others, member.name].includes(name));
  await waitForHealthyRing(cluster, [...others, member.name], await cluster.guest(member.name), { except });
  if (failure) throw failure;
};

/**
 * Changes the flavor of a member's server. If Cassandra is running, it is stopped first and started again afterwards.
 */
export const resizeMemberServer: ActionHandler = async (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restartMember(cluster, member, step);

/** Stops a member, and rebuilds its server from the desired image. */
export const rebuildMemberServer: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  if (step.argument !== "idle") {
    await waitForHealthyRing(cluster, await findServingMembers(cluster), guest, { idle: true });
    await drainAndStop(guest);
  }
  await cluster.rebuild!(member);
};

export const shutDownForUpgrade: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await downloadMajorVersion(cluster, member, installationTargets);
  await waitForHealthyRing(cluster, await findServingMembers(cluster), guest, { idle: true });
  await drainAndStop(guest);
};
