import { TimedOut } from "../../../errors";
import { signed } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { tookSettings } from "../../../guest/silent";
import { allMemberNames } from "../../../member/runContext";
import { inTurn, once } from "../../../member/turns";
import { fetchUpgrade } from "../../../member/upgrade";
import type { Step } from "../../../planning/step";
import { names, type Member } from "../../../planning/spec";
import { ownPackages } from "../settings/configuration";
import { gate, onlyThese, running, startSeconds, type Galera } from "./gates";
import { changesVersion, refuseToHaveMissed, refuseToMissMore, tellWhatItMayMiss } from "../join/incremental";
import { join } from "../join/join";
import { observe, reformSeconds } from "../observe";
import type { Action } from "../plan";
import { configured, guarded, type ActionHandler } from "./prepare";
import { letsRootIn, withWayIn } from "../accounts/rescue";
import { unitState, wsrep } from "../sql";
import { startAsAtBoot, startOnlyMember } from "./start";
import { stop } from "./stop";
import { noteTables } from "../upgrade/tables";
import { vendorOf } from "../vendors/vendor";

/**
 * Restarts a member. If root is locked out, first tries to restore its access through another account, which needs no
 * restart. If that fails, the restart restores root's access.
 */
export const restart: ActionHandler = async (cluster, member, step) => {
  if (step?.argument !== "locked") return stopAndStart(cluster, member, step);
  const guest = await cluster.guest(member.name);
  if (!(await letsRootIn(guest, cluster.passwords))) await withWayIn(guest, () => stopAndStart(cluster, member, step));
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
  const guest = await cluster.guest(member.name);
  if (step.argument === "silent" && (await needsNoRestart(cluster, member))) return;
  const isSilent = step.argument === "silent" || (await isUnresponsive(guest));
  const present = isSilent
    ? await waitForServingMembers(cluster, guest)
    : await once(step, "serving members", () => waitForAllMembers(cluster, guest));
  await tellWhatItMayMiss(cluster, member);
  // The unit may be from an older release, which does not record the options that the server starts with.
  await guarded(guest);
  // Repairing an unresponsive server must not depend on a package repository, so a later restart upgrades it.
  const upgrade = isSilent ? undefined : await fetchUpgrade(cluster, member, ownPackages(guest));
  await stop(cluster, member);
  const failure = await upgrade?.();
  if (step.do === "resize") await resizeStoppedServer(cluster, member);
  await rejoinCluster(cluster, member, step, { present, isSilent });
  if (failure) throw failure;
};

/** Starts a member that was just stopped, and waits until it is back in the cluster with the `present` members. */
async function rejoinCluster(
  cluster: Galera,
  member: Member,
  step: Step<Action>,
  { present, isSilent }: { present: string[]; isSilent: boolean },
): Promise<void> {
  const others = present.filter((name) => name !== member.name);
  if (others.length === 0 && allMemberNames(cluster).length > 1) return startWithoutServingPeers(cluster, member);
  if (others.length === 0) await startOnlyMember(cluster, member);
  else await inTurn(step, member.name, () => join(cluster, member));
  // In a batch, the last member to rejoin has already waited for all the others.
  if (step.on.length > 1) return;
  await gate(cluster, isSilent ? [...present, member.name] : present, await cluster.guest(member.name), {
    seconds: startSeconds,
    exactly: !isSilent,
  });
}

/**
 * Checks whether a previously unresponsive member no longer needs a restart: it is down, or it responds and has applied
 * its settings at runtime. A server near the limit that made it unresponsive responds intermittently. If it did not
 * apply the settings, it is restarted even if it responds again a moment later.
 */
async function needsNoRestart(cluster: Galera, member: Member): Promise<boolean> {
  const guest = await cluster.guest(member.name);
  if ((await wsrep(guest)) && (await tookSettings(guest, configured(cluster, member)))) return true;
  return (await unitState(guest)) !== "active";
}

/** Checks whether a server is running but does not respond to root. */
const isUnresponsive = async (guest: Guest): Promise<boolean> =>
  (await unitState(guest)) === "active" && !(await wsrep(guest));

/**
 * Waits until all members are in the cluster, and returns those that were serving before the wait. Progress is logged
 * through `logGuest`.
 */
async function waitForAllMembers(cluster: Galera, logGuest: Guest): Promise<string[]> {
  const present = await running(cluster, allMemberNames(cluster));
  await onlyThese(cluster, [...new Set([...present, ...names(cluster.spec)])], logGuest);
  return present;
}

/**
 * Waits until the serving members form one cluster, and returns them. This is enough to restart an unresponsive member:
 * its old options may be the cause, and the restart leaves the other members no worse off.
 */
async function waitForServingMembers(cluster: Galera, logGuest: Guest): Promise<string[]> {
  const present = await running(cluster, allMemberNames(cluster));
  if (present.length > 0) await gate(cluster, present, logGuest, { seconds: startSeconds, started: false });
  return present;
}

/**
 * Changes the flavor of a stopped member's server. The unit is disabled first, so that the reboot does not start the
 * database: a single member has to bootstrap the cluster instead.
 */
async function resizeStoppedServer(cluster: Galera, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  await guest.run(`systemctl disable --quiet ${vendorOf(guest).unit}`);
  await cluster.resize!(member);
}

/**
 * Starts a member as at boot, while no other member is serving. It either finds the cluster of the unresponsive
 * members, or stays non-Primary, which shows that they have none.
 */
async function startWithoutServingPeers(cluster: Galera, { name }: Member): Promise<void> {
  // A resize reboots the server, so the earlier connection to the guest is no longer valid.
  const guest = await cluster.guest(name);
  await guest.run(startAsAtBoot(guest));
  try {
    await gate(cluster, [name], guest, { seconds: reformSeconds });
  } catch (error) {
    if (!(error instanceof TimedOut) || !(await wsrep(guest))) throw error;
  }
}

/**
 * Stops a member as a restart does, and rebuilds its server from the image. Before a major upgrade, records on the
 * volume the version that last opened the data and the version of the system tables.
 */
export const rebuild: ActionHandler = async (cluster, member, step = { do: "rebuild", on: [member.name] }) => {
  const guest = await cluster.guest(member.name);
  const isMajorUpgrade = await changesVersion(cluster, member);
  if (step.argument !== "idle") {
    await once(step, "serving members", () => waitForAllMembers(cluster, guest));
    await tellWhatItMayMiss(cluster, member);
    if (isMajorUpgrade) await refuseToMissMore(cluster, member);
    await guarded(guest);
    await stop(cluster, member);
  } else if (isMajorUpgrade) {
    const status = await observe(cluster, member);
    await refuseToHaveMissed(cluster, member, status, await running(cluster, allMemberNames(cluster)));
    await guarded(guest);
  }
  if (isMajorUpgrade) await guest.run(vendorOf(guest).upgradesItself ? signed : `${signed}\n${noteTables}`);
  await cluster.rebuild!(member);
};
