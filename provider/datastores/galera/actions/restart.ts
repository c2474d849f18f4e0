import { TimedOut } from "../../../errors";
import { recordDataVersionScript } from "../../../guest/guard";
import { awaitAndLogReconfiguration } from "../../../guest/unresponsive";
import { downloadMajorVersion } from "../../../member/majorUpgrade";
import { allMemberNames } from "../../../member/runContext";
import { withStagedSettings } from "../../../member/stagedSettings";
import { runOneMemberAtATime, memoizePerStep } from "../../../member/stepCoordination";
import { downloadPendingUpgrade } from "../../../member/upgrade";
import type { Step } from "../../../planning/step";
import { memberNamesOf, type Member } from "../../../planning/spec";
import {
  waitUntilSynced,
  waitUntilMembershipMatches,
  findServingMembers,
  startTimeoutSeconds,
  type GaleraContext,
} from "./gates";
import {
  needsMajorUpgrade,
  refuseIfMissedWritesNotCached,
  refuseIfGcacheTooSmall,
  logGcacheCapacity,
} from "../join/incremental";
import { joinMemberToCluster } from "../join/join";
import { observeMemberStatus, quorumRecoverySeconds } from "../observe";
import type { Action } from "../plan";
import { applyConfiguration, installationFor, installSystemdStartChecks, type ActionHandler } from "./prepare";
import { tryRestoreRootLogin, restartToResetRootLogin } from "../accounts/rootAccess";
import { databaseUnitState, wsrepStatusOf } from "../sql";
import { startWithoutBootstrapScript, startSingleMemberCluster } from "./start";
import { stopDatabase } from "./stop";
import { refuseIncompatibleRelease } from "../upgrade/compatibility";
import { writeUpgradeInfoScript } from "../upgrade/tables";
import { vendors } from "../vendors/vendor";
import { connectToMember, type GaleraGuest } from "../guest";

/**
 * Restarts a member.
 *
 * If the step's argument is `locked`, the goal is to restore root's login. This first tries to do so through the
 * administrator account, without a restart. If that fails, it restarts the member with an `init_file` that resets the
 * login.
 */
export const restartMember: ActionHandler = async (cluster, member, step) => {
  if (step?.argument !== "locked") return restartWithStagedOptions(cluster, member, step);
  const guest = await connectToMember(cluster, member.name);
  if (!(await tryRestoreRootLogin(guest, cluster.passwords)))
    await restartToResetRootLogin(guest, () => stopAndStart(cluster, member, step));
};

/** Changes the flavor of a member's server. A running database is stopped first, and started again afterwards. */
export const resizeMemberServer: ActionHandler = async (cluster, member, step) =>
  step?.argument === "idle" ? cluster.resize!(member) : restartMember(cluster, member, step);

/**
 * Stops a member and starts it again, which applies its pending options. First waits until all members are in the
 * cluster and none is receiving a state transfer.
 *
 * If a step restarts several members, they stop together but rejoin one at a time, so that no two share a donor. If one
 * fails to rejoin, the remaining ones stay down.
 */
const stopAndStart: ActionHandler = async (cluster, member, step = { do: "restart", on: [member.name] }) => {
  const guest = await connectToMember(cluster, member.name);
  if (step.argument === "silent" && (await needsNoRestart(cluster, member))) return;
  const isSilent = step.argument === "silent" || (await isUnresponsive(guest));
  const present = isSilent
    ? await waitForServingMembers(cluster, guest)
    : await memoizePerStep(step, "serving members", () => waitForAllMembers(cluster, guest));
  await logGcacheCapacity(cluster, member);
  // The unit may be from an older release, which does not record the options that the server starts with.
  await installSystemdStartChecks(guest);
  // Repairing an unresponsive server must not depend on a package repository, so a later restart upgrades it.
  const upgrade = isSilent ? undefined : await downloadPendingUpgrade(cluster, member, installationFor(guest));
  await stopDatabase(cluster, member);
  const failure = await upgrade?.();
  if (step.do === "resize") await resizeStoppedServer(cluster, member);
  await rejoinCluster(cluster, member, step, { present, isSilent });
  if (failure) throw failure;
};

const restartWithStagedOptions: ActionHandler = withStagedSettings(stopAndStart, {
  targets({ spec }: GaleraContext) {
    const { unit, optionsFile } = vendors[spec.options.vendor];
    return { unit, files: [optionsFile] };
  },
  start: (cluster, member) =>
    allMemberNames(cluster).length > 1
      ? joinMemberToCluster(cluster, member)
      : startSingleMemberCluster(cluster, member),
});

/** Starts a member that was just stopped, and waits until it is back in the cluster with the `present` members. */
async function rejoinCluster(
  cluster: GaleraContext,
  member: Member,
  step: Step<Action>,
  { present, isSilent }: { present: string[]; isSilent: boolean },
): Promise<void> {
  const others = present.filter((name) => name !== member.name);
  if (others.length === 0 && allMemberNames(cluster).length > 1) return startWithoutServingPeers(cluster, member);
  if (others.length === 0) await startSingleMemberCluster(cluster, member);
  else await runOneMemberAtATime(step, member.name, () => joinMemberToCluster(cluster, member));
  // In a batch, the last member to rejoin has already waited for all the others.
  if (step.on.length > 1) return;
  await waitUntilSynced(
    cluster,
    isSilent ? [...present, member.name] : present,
    await connectToMember(cluster, member.name),
    {
      seconds: startTimeoutSeconds,
      exactly: !isSilent,
    },
  );
}

/**
 * Checks whether the planned restart of an unresponsive member can be skipped. It can be skipped if the member is down,
 * or if it responds again and its settings can be applied at runtime.
 *
 * A response alone is not enough, because a server that is close to a limit such as `max_connections` responds only
 * intermittently.
 */
async function needsNoRestart(cluster: GaleraContext, member: Member): Promise<boolean> {
  const guest = await connectToMember(cluster, member.name);
  if ((await wsrepStatusOf(guest)) && (await awaitAndLogReconfiguration(guest, applyConfiguration(cluster, member))))
    return true;
  return (await databaseUnitState(guest)) !== "active";
}

/** Checks whether a server is running but does not answer a status query. */
const isUnresponsive = async (guest: GaleraGuest): Promise<boolean> =>
  (await databaseUnitState(guest)) === "active" && !(await wsrepStatusOf(guest));

/**
 * Waits until all members are in the cluster, and returns those that were serving before the wait. Progress is logged
 * through `logGuest`.
 */
async function waitForAllMembers(cluster: GaleraContext, logGuest: GaleraGuest): Promise<string[]> {
  const present = await findServingMembers(cluster, allMemberNames(cluster));
  await waitUntilMembershipMatches(cluster, [...new Set([...present, ...memberNamesOf(cluster.spec)])], logGuest);
  return present;
}

/**
 * Waits until the members that are serving clients form one cluster, and returns their names.
 *
 * This replaces `waitForAllMembers` before the restart of an unresponsive member. That member may not recover until it
 * is restarted, and restarting it cannot make the cluster less available.
 */
async function waitForServingMembers(cluster: GaleraContext, logGuest: GaleraGuest): Promise<string[]> {
  const present = await findServingMembers(cluster, allMemberNames(cluster));
  if (present.length > 0)
    await waitUntilSynced(cluster, present, logGuest, { seconds: startTimeoutSeconds, started: false });
  return present;
}

/** Changes the flavor of a stopped member's server. */
async function resizeStoppedServer(cluster: GaleraContext, member: Member): Promise<void> {
  const guest = await connectToMember(cluster, member.name);
  // The resize reboots the server. The database must not start at that boot, because the caller may have to bootstrap
  // it, as in a single-member cluster.
  await guest.run(`systemctl disable --quiet ${guest.vendor.unit}`);
  await cluster.resize!(member);
}

/**
 * Starts a member without bootstrapping, while no other member is known to be serving. The other members may be
 * unresponsive but still form a cluster, and then this member joins it. If there is no cluster to join, this member
 * stays non-Primary, which is not treated as an error.
 */
async function startWithoutServingPeers(cluster: GaleraContext, { name }: Member): Promise<void> {
  // A resize reboots the server, so the earlier connection to the guest is no longer valid.
  const guest = await connectToMember(cluster, name);
  await guest.run(startWithoutBootstrapScript(guest));
  try {
    await waitUntilSynced(cluster, [name], guest, { seconds: quorumRecoverySeconds });
  } catch (error) {
    if (!(error instanceof TimedOut) || !(await wsrepStatusOf(guest))) throw error;
  }
}

/**
 * Stops a member and rebuilds its server from the image. Before a major upgrade, it records two versions on the data
 * volume: the server version that last opened the data, and the version of the system tables.
 */
export const rebuildMemberServer: ActionHandler = async (
  cluster,
  member,
  step = { do: "rebuild", on: [member.name] },
) => {
  const guest = await connectToMember(cluster, member.name);
  const isMajorUpgrade = await needsMajorUpgrade(cluster, member);
  if (step.argument !== "idle") await stopForNewPackages(cluster, member, step);
  else if (isMajorUpgrade) {
    const status = await observeMemberStatus(cluster, member);
    await refuseIfMissedWritesNotCached(
      cluster,
      member,
      status,
      await findServingMembers(cluster, allMemberNames(cluster)),
    );
    await installSystemdStartChecks(guest);
  }
  if (isMajorUpgrade)
    await guest.run(
      guest.vendor.upgradesItself ? recordDataVersionScript : `${recordDataVersionScript}\n${writeUpgradeInfoScript}`,
    );
  await cluster.rebuild!(member);
};

/** Stops a running member whose packages are about to be replaced, once the others can do without it for that long. */
async function stopForNewPackages(cluster: GaleraContext, member: Member, step: Step<Action>): Promise<void> {
  const guest = await connectToMember(cluster, member.name);
  await memoizePerStep(step, "serving members", () => waitForAllMembers(cluster, guest));
  await logGcacheCapacity(cluster, member);
  if (await needsMajorUpgrade(cluster, member)) await refuseIfGcacheTooSmall(cluster, member);
  await installSystemdStartChecks(guest);
  await stopDatabase(cluster, member);
}

export const shutDownForUpgrade: ActionHandler = async (
  cluster,
  member,
  step = { do: "shutdown", on: [member.name] },
) => {
  const release = await downloadMajorVersion(
    cluster,
    member,
    installationFor(await connectToMember(cluster, member.name)),
  );
  await refuseIncompatibleRelease(cluster, member.name, release ?? "");
  await stopForNewPackages(cluster, member, step);
};
