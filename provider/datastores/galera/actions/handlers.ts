import { sh, enableUnitScript } from "../../../guest/shell";
import { writeMarker } from "../../../guest/volume";
import { mountDataVolume } from "../../../member/prepare";
import { memberNamesOf } from "../../../planning/spec";
import { secureAccounts } from "../accounts/secure";
import { enableRecovery } from "../recovery/agent";
import { moveDataAside } from "../join/moveAside";
import { dataPath, unsecuredMarkerFile } from "../settings/configuration";
import { waitUntilSynced, waitUntilFlushed, startTimeoutSeconds, type GaleraContext } from "./gates";
import { hold } from "./hold";
import { join } from "../join/join";
import { leave } from "./leave";
import { isLockoutError } from "../accounts/logins";
import type { Action } from "../plan";
import { configure, install, type ActionHandler } from "./prepare";
import { rebuild, resize, restart } from "./restart";
import { queryWsrepStatus } from "../sql";
import { bootstrap, recover } from "./start";
import { stop } from "./stop";
import { repairAndSyncSystemTables, upgradeSystemTables } from "../upgrade/tables";
import { guestOf, otherGuestsOf, type GaleraGuest } from "../guest";

/**
 * Creates the administrator and the other accounts that this package manages, so that clients can log in. It runs on
 * one member, which replicates the accounts to the others.
 */
const secure: ActionHandler = async (cluster, { name }) => {
  const guest = await guestOf(cluster, name);
  await secureAccounts(guest, await otherServingGuests(cluster, name), cluster.passwords);
  await guest.run(sh`rm -f ${dataPath}/${unsecuredMarkerFile}; sync -f ${dataPath}`);
};

/**
 * Returns the other members that are in the primary component. Members that reject root's login are included too,
 * because their status cannot be read.
 */
async function otherServingGuests(cluster: GaleraContext, name: string): Promise<GaleraGuest[]> {
  const guests = await otherGuestsOf(cluster, name);
  const statuses = await Promise.all(guests.map(queryWsrepStatus));
  return guests.filter((_, index) => {
    const { view, why } = statuses[index]!;
    return view?.cluster_status === "Primary" || isLockoutError(why);
  });
}

/** Moves aside a member's data that the cluster no longer uses. */
const clean: ActionHandler = async (cluster, member, step) => {
  const guest = await guestOf(cluster, member.name);
  await moveDataAside(guest, cluster, member, step?.argument === "given-up" ? step.argument : "left");
};

/** Upgrades the system tables of a running member. */
const upgrade: ActionHandler = async (cluster, { name }) => upgradeSystemTables(await guestOf(cluster, name));

/**
 * Waits until all members form one Synced cluster, then records on the member's volume that it has held data. From then
 * on, the member refuses to start if its data is missing. Also enables automatic recovery from a full outage.
 */
const verify: ActionHandler = async (cluster, member) => {
  const guest = await guestOf(cluster, member.name);
  await waitUntilSynced(cluster, memberNamesOf(cluster.spec), guest, { seconds: startTimeoutSeconds, exactly: true });
  // An interrupted join leaves its temporary server options behind. A leave that was interrupted and then reverted
  // leaves the unit disabled at boot.
  await guest.run(`systemctl unset-environment MYSQLD_OPTS; ${enableUnitScript(guest.vendor.unit)}`);
  await waitUntilFlushed(guest);
  await repairAndSyncSystemTables(guest);
  await writeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await enableRecovery(guest, cluster.spec, member);
};

export const handlers: Record<Action, ActionHandler> = {
  install,
  mount: mountDataVolume,
  configure,
  bootstrap,
  recover,
  secure,
  clean,
  join,
  restart,
  resize,
  rebuild,
  leave,
  stop,
  hold,
  upgrade,
  verify,
};
