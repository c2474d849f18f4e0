import { TimedOut } from "../../../errors";
import { signed } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { tookSettings } from "../../../guest/silent";
import { allMemberNames } from "../../../member/runContext";
import { inTurn, once } from "../../../member/turns";
import { fetchUpgrade } from "../../../member/upgrade";
import type { Step as Planned } from "../../../planning/step";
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
 * Restarts a member. Where its accounts let nobody in any more, its start lets root in again: unless another account
 * does that without a restart.
 */
export const restart: ActionHandler = async (cluster, member, step) => {
  if (step?.argument !== "locked") return startAnew(cluster, member, step);
  const guest = await cluster.guest(member.name);
  if (!(await letsRootIn(guest, cluster.passwords))) await withWayIn(guest, () => startAnew(cluster, member, step));
};

/** Gives a member's server another flavor, in the middle of a restart. A database that does not run is in nobody's way. */
export const resize: ActionHandler = async (cluster, member, step) =>
  step?.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

/**
 * Stops a member and starts it again, with options that wait for that. All are in the cluster before it, and none of
 * them receives its data. The member gets what it misses meanwhile. Of several side by side one after another comes
 * back, so that each has a donor of its own; and none does once one has failed to.
 */
const startAnew: ActionHandler = async (cluster, member, step = { do: "restart", on: [member.name] }) => {
  const guest = await cluster.guest(member.name);
  if (step.argument === "silent" && (await needsNoRestart(cluster, member))) return;
  const isSilent = step.argument === "silent" || (await answersNobody(guest));
  const present = isSilent
    ? await allThatAnswer(cluster, guest)
    : await once(step, "who is there", () => allMembers(cluster, guest));
  await tellWhatItMayMiss(cluster, member);
  // Its unit may be an older one, which does not write down with which options the server starts.
  await guarded(guest);
  // What mends a silent server waits for no package source: its upgrade comes with another restart.
  const upgrade = isSilent ? undefined : await fetchUpgrade(cluster, member, ownPackages(guest));
  await stop(cluster, member);
  const failure = await upgrade?.();
  if (step.do === "resize") await giveFlavor(cluster, member);
  await comeBack(cluster, member, step, { present, isSilent });
  if (failure) throw failure;
};

/** Starts a member that was stopped for a moment, and waits until it is in the cluster with those that were `present`. */
async function comeBack(
  cluster: Galera,
  member: Member,
  step: Planned<Action>,
  { present, isSilent }: { present: string[]; isSilent: boolean },
): Promise<void> {
  const others = present.filter((name) => name !== member.name);
  if (others.length === 0 && allMemberNames(cluster).length > 1) return startAmongSilent(cluster, member);
  if (others.length === 0) await startOnlyMember(cluster, member);
  else await inTurn(step, member.name, () => join(cluster, member));
  // Of several the last to come back has found all others.
  if (step.on.length > 1) return;
  await gate(cluster, isSilent ? [...present, member.name] : present, await cluster.guest(member.name), {
    seconds: startSeconds,
    exactly: !isSilent,
  });
}

/**
 * Whether a member that was silent needs no restart any more: it is down, or answers again and takes its settings live.
 * On the edge of what silences it, a server answers now and then. One that took no settings is restarted, also where it
 * answers again in the next moment.
 */
async function needsNoRestart(cluster: Galera, member: Member): Promise<boolean> {
  const guest = await cluster.guest(member.name);
  if ((await wsrep(guest)) && (await tookSettings(guest, configured(cluster, member)))) return true;
  return (await unitState(guest)) !== "active";
}

/** Whether a server runs and does not answer its administrator. */
const answersNobody = async (guest: Guest): Promise<boolean> =>
  (await unitState(guest)) === "active" && !(await wsrep(guest));

/** Waits until all members are in the cluster, and says which these are. `teller` says what is waited for. */
async function allMembers(cluster: Galera, teller: Guest): Promise<string[]> {
  const present = await running(cluster, allMemberNames(cluster));
  await onlyThese(cluster, [...new Set([...present, ...names(cluster.spec)])], teller);
  return present;
}

/**
 * Waits until the members that answer form a cluster, and says which these are. That is enough to restart a silent one:
 * all that is known of it is that its old options may be why, and the others need it no less than before.
 */
async function allThatAnswer(cluster: Galera, teller: Guest): Promise<string[]> {
  const present = await running(cluster, allMemberNames(cluster));
  if (present.length > 0) await gate(cluster, present, teller, { seconds: startSeconds, started: false });
  return present;
}

/** Gives a stopped member's server its flavor. No boot starts the database: where it is alone, it is to begin a cluster. */
async function giveFlavor(cluster: Galera, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  await guest.run(`systemctl disable --quiet ${vendorOf(guest).unit}`);
  await cluster.resize!(member);
}

/** Starts a member as its boot would: it finds the cluster that the others form, or it is seen that they form none. */
async function startAmongSilent(cluster: Galera, { name }: Member): Promise<void> {
  // With another flavor its server has booted anew, and its former guest is gone.
  const guest = await cluster.guest(name);
  await guest.run(startAsAtBoot(guest));
  try {
    await gate(cluster, [name], guest, { seconds: reformSeconds });
  } catch (error) {
    if (!(error instanceof TimedOut) || !(await wsrep(guest))) throw error;
  }
}

/**
 * Stops a member as a restart does, and gives its server a new disk with its image. Before packages of another major
 * version come, it writes down on the volume which version opened the data last, and of which one their tables are.
 */
export const rebuild: ActionHandler = async (cluster, member, step = { do: "rebuild", on: [member.name] }) => {
  const guest = await cluster.guest(member.name);
  const getsVersion = await changesVersion(cluster, member);
  if (step.argument !== "idle") {
    await once(step, "who is there", () => allMembers(cluster, guest));
    await tellWhatItMayMiss(cluster, member);
    if (getsVersion) await refuseToMissMore(cluster, member);
    await guarded(guest);
    await stop(cluster, member);
  } else if (getsVersion) {
    const status = await observe(cluster, member);
    await refuseToHaveMissed(cluster, member, status, await running(cluster, allMemberNames(cluster)));
    await guarded(guest);
  }
  if (getsVersion) await guest.run(vendorOf(guest).upgradesItself ? signed : `${signed}\n${noteTables}`);
  await cluster.rebuild!(member);
};
