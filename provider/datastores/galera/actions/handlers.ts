import type { Guest } from "../../../guest/guest";
import { sh, startedAtBoots } from "../../../guest/shell";
import { mark } from "../../../guest/volume";
import { otherGuests } from "../../../member/runContext";
import { mount } from "../../../member/prepare";
import { names } from "../../../planning/spec";
import { secureAccounts } from "../accounts/secure";
import { enableRecovery } from "../recovery/agent";
import { setAside } from "../join/aside";
import { dataPath, unsecured } from "../settings/configuration";
import { gate, onDisk, startSeconds, type Galera } from "./gates";
import { hold } from "./hold";
import { join } from "../join/join";
import { leave } from "./leave";
import { saysLockedOut } from "../accounts/logins";
import type { Action } from "../plan";
import { configure, install, type ActionHandler } from "./prepare";
import { rebuild, resize, restart } from "./restart";
import { ask } from "../sql";
import { bootstrap, recover } from "./start";
import { stop } from "./stop";
import { settleSystemTables, upgradeSystemTables } from "../upgrade/tables";
import { vendorOf } from "../vendors/vendor";

/** Makes the package's own accounts on one member for all: clients can log in from then on. */
const secure: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await secureAccounts(guest, await othersThatServe(cluster, name), cluster.passwords);
  await guest.run(sh`rm -f ${dataPath}/${unsecured}; sync -f ${dataPath}`);
};

/** The other members that are in the cluster, or may be: they let in nobody who could tell. */
async function othersThatServe(cluster: Galera, name: string): Promise<Guest[]> {
  const guests = await Promise.all(otherGuests(cluster, name));
  const answers = await Promise.all(guests.map(ask));
  return guests.filter((_, index) => {
    const { view, why } = answers[index]!;
    return view?.cluster_status === "Primary" || saysLockedOut(why);
  });
}

/** Sets aside what a member holds and the cluster goes on without. */
const clean: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await setAside(guest, cluster, member, step?.argument === "given-up" ? step.argument : "left");
};

/** Upgrades the system tables of a member that runs. */
const upgrade: ActionHandler = async (cluster, { name }) => upgradeSystemTables(await cluster.guest(name));

/**
 * Waits until all members agree, steadily. From then on a member does not start from an emptied volume, and the members
 * restart the cluster by themselves after all of them were down.
 */
const verify: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await gate(cluster, names(cluster.spec), guest, { seconds: startSeconds, exactly: true });
  // A join that was cut leaves the options that it gave the server; a leave that was cut and taken back leaves a server
  // that no boot starts.
  await guest.run(`systemctl unset-environment MYSQLD_OPTS; ${startedAtBoots(vendorOf(guest).unit)}`);
  await onDisk(guest);
  await settleSystemTables(guest);
  await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await enableRecovery(guest, cluster.spec, member);
};

export const handlers: Record<Action, ActionHandler> = {
  install,
  mount,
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
