import { TimedOut } from "../../../errors";
import { recordDataVersionScript } from "../../../guest/guard";
import { appliedSettingsWithoutRestart } from "../../../guest/unresponsive";
import { allMemberNames } from "../../../member/runContext";
import { runOneAtATime, memoizePerStep } from "../../../member/stepCoordination";
import { fetchUpgrade } from "../../../member/upgrade";
import type { Step } from "../../../planning/step";
import { memberNamesOf, type Member } from "../../../planning/spec";
import { serverPackagesOf } from "../settings/configuration";
import {
  waitUntilSynced,
  waitForExactMembers,
  findServingMembers,
  startTimeoutSeconds,
  type GaleraContext,
} from "./gates";
import {
  needsMajorUpgrade,
  refuseIfMissedWritesNotCached,
  refuseIfWriteCacheTooSmall,
  logWriteCacheCapacity,
} from "../join/incremental";
import { join } from "../join/join";
import { observe, quorumRecoverySeconds } from "../observe";
import type { Action } from "../plan";
import { applyConfiguration, installUnitGuards, type ActionHandler } from "./prepare";
import { tryRestoreRootLogin, restartWithRootReset } from "../accounts/rootAccess";
import { databaseUnitState, wsrepStatusOf } from "../sql";
import { normalStartScript, startSingleMemberCluster } from "./start";
import { stop } from "./stop";
import { recordTableVersionScript } from "../upgrade/tables";
import { guestOf, type GaleraGuest } from "../guest";

/**
 * Restarts a member. If root is locked out, first tries to restore its access through another account, which needs no
 * restart. If that fails, the restart restores root's access.
 */
export const restart: ActionHandler = async (cluster, member, step) => {
  if (step?.argument !== "locked") return stopAndStart(cluster, member, step);
  const guest = await guestOf(cluster, member.name);
  if (!(await tryRestoreRootLogin(guest, cluster.passwords)))
    await restartWithRootReset(guest, () => stopAndStart(cluster, member, step));
};

/** Changes the flavor of a member's server during a restart, or directly if its database is not running. */
export const resize: ActionHandler = async (cluster, member, step) =>
  step?.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

/**
 * Stops a member and starts it again, which applies its pending options. First waits until all members are in the
 * cluster and none is receiving a state transfer. The member catches up on the missed writes when it rejoins.
 *
 * Members that restart in parallel rejoin one at a time, so that each has a donor to itself. After one fails to rejoin,
 * the rest stay down.
 */
const stopAndStart: ActionHandler = async (cluster, member, step = { do: "restart", on: [member.name] }) => {
  const guest = await guestOf(cluster, member.name);
  if (step.argument === "silent" && (await needsNoRestart(cluster, member))) return;
  const isSilent = step.argument === "silent" || (await isUnresponsive(guest));
  const present = isSilent
    ? await waitForServingMembers(cluster, guest)
    : await memoizePerStep(step, "serving members", () => waitForAllMembers(cluster, guest));
  await logWriteCacheCapacity(cluster, member);
  // The unit may be from an older release, which does not record the options that the server starts with.
  await installUnitGuards(guest);
  // Repairing an unresponsive server must not depend on a package repository, so a later restart upgrades it.
  const upgrade = isSilent ? undefined : await fetchUpgrade(cluster, member, serverPackagesOf(guest));
  await stop(cluster, member);
  const failure = await upgrade?.();
  if (step.do === "resize") await resizeStoppedServer(cluster, member);
  await rejoinCluster(cluster, member, step, { present, isSilent });
  if (failure) throw failure;
};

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
  else await runOneAtATime(step, member.name, () => join(cluster, member));
  // In a batch, the last member to rejoin has already waited for all the others.
  if (step.on.length > 1) return;
  await waitUntilSynced(cluster, isSilent ? [...present, member.name] : present, await guestOf(cluster, member.name), {
    seconds: startTimeoutSeconds,
    exactly: !isSilent,
  });
}

/**
 * Checks whether a previously unresponsive member no longer needs a restart: it is down, or it responds and has applied
 * its settings at runtime. A server near the limit that made it unresponsive responds intermittently. If it did not
 * apply the settings, it is restarted even if it responds again a moment later.
 */
async function needsNoRestart(cluster: GaleraContext, member: Member): Promise<boolean> {
  const guest = await guestOf(cluster, member.name);
  if ((await wsrepStatusOf(guest)) && (await appliedSettingsWithoutRestart(guest, applyConfiguration(cluster, member))))
    return true;
  return (await databaseUnitState(guest)) !== "active";
}

/** Checks whether a server is running but does not respond to root. */
const isUnresponsive = async (guest: GaleraGuest): Promise<boolean> =>
  (await databaseUnitState(guest)) === "active" && !(await wsrepStatusOf(guest));

/**
 * Waits until all members are in the cluster, and returns those that were serving before the wait. Progress is logged
 * through `logGuest`.
 */
async function waitForAllMembers(cluster: GaleraContext, logGuest: GaleraGuest): Promise<string[]> {
  const present = await findServingMembers(cluster, allMemberNames(cluster));
  await waitForExactMembers(cluster, [...new Set([...present, ...memberNamesOf(cluster.spec)])], logGuest);
  return present;
}

/**
 * Waits until the serving members form one cluster, and returns them. This is enough to restart an unresponsive member:
 * its old options may be the cause, and the restart leaves the other members no worse off.
 */
async function waitForServingMembers(cluster: GaleraContext, logGuest: GaleraGuest): Promise<string[]> {
  const present = await findServingMembers(cluster, allMemberNames(cluster));
  if (present.length > 0)
    await waitUntilSynced(cluster, present, logGuest, { seconds: startTimeoutSeconds, started: false });
  return present;
}

/**
 * Changes the flavor of a stopped member's server. The unit is disabled first, so that the reboot does not start the
 * database: a single member has to bootstrap the cluster instead.
 */
async function resizeStoppedServer(cluster: GaleraContext, member: Member): Promise<void> {
  const guest = await guestOf(cluster, member.name);
  await guest.run(`systemctl disable --quiet ${guest.vendor.unit}`);
  await cluster.resize!(member);
}

/**
 * Starts a member as at boot, while no other member is serving. It either finds the cluster of the unresponsive
 * members, or stays non-Primary, which shows that they have none.
 */
async function startWithoutServingPeers(cluster: GaleraContext, { name }: Member): Promise<void> {
  // A resize reboots the server, so the earlier connection to the guest is no longer valid.
  const guest = await guestOf(cluster, name);
  await guest.run(normalStartScript(guest));
  try {
    await waitUntilSynced(cluster, [name], guest, { seconds: quorumRecoverySeconds });
  } catch (error) {
    if (!(error instanceof TimedOut) || !(await wsrepStatusOf(guest))) throw error;
  }
}

/**
 * Stops a member as a restart does, and rebuilds its server from the image. Before a major upgrade, records on the
 * volume the version that last opened the data and the version of the system tables.
 */
export const rebuild: ActionHandler = async (cluster, member, step = { do: "rebuild", on: [member.name] }) => {
  const guest = await guestOf(cluster, member.name);
  const isMajorUpgrade = await needsMajorUpgrade(cluster, member);
  if (step.argument !== "idle") {
    await memoizePerStep(step, "serving members", () => waitForAllMembers(cluster, guest));
    await logWriteCacheCapacity(cluster, member);
    if (isMajorUpgrade) await refuseIfWriteCacheTooSmall(cluster, member);
    await installUnitGuards(guest);
    await stop(cluster, member);
  } else if (isMajorUpgrade) {
    const status = await observe(cluster, member);
    await refuseIfMissedWritesNotCached(
      cluster,
      member,
      status,
      await findServingMembers(cluster, allMemberNames(cluster)),
    );
    await installUnitGuards(guest);
  }
  if (isMajorUpgrade)
    await guest.run(
      guest.vendor.upgradesItself ? recordDataVersionScript : `${recordDataVersionScript}\n${recordTableVersionScript}`,
    );
  await cluster.rebuild!(member);
};
