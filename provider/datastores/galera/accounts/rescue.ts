import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { certificates } from "../settings/configuration";
import { failedToStart, startSeconds, whileItMoves } from "../actions/gates";
import { proxyForAll, rootOn } from "./grants";
import { asAdministrator, keepsRootOut, saysLockedOut, type Passwords } from "./logins";
import { ask, unitState } from "../sql";
import { startAsAtBoot } from "../actions/start";
import { vendorOf } from "../vendors/vendor";

/**
 * Whether root on the guest gets in. It does not where no server runs. Where the server keeps it out, the administrator
 * of clients may still get in, and then lets it in again on all members.
 */
export async function letsRootIn(guest: Guest, passwords: Passwords): Promise<boolean> {
  if (await isStopped(guest)) return false;
  if (!(await keepsRootOut(guest))) return true;
  for (const password of passwords)
    await guest.run(
      sh`${vendorOf(guest).client} --defaults-file=/dev/stdin ${vendorOf(guest).verify} --batch -e ${rootOn(guest).join("; ")} 2>/dev/null || true`,
      asAdministrator(guest, password),
    );
  return !(await keepsRootOut(guest));
}

/** What a server does at its start, before it takes part in the cluster. */
const statementsFile = `${certificates}/accounts.sql`;
/** The option that names that file. */
const optionFileOn = (guest: Guest): string => vendorOf(guest).optionsFile.replace(".cnf", "-accounts.cnf");

/** The files of a way in, as a shell command is given them. */
export const wayInFiles = (guest: Guest): string[] => [optionFileOn(guest), statementsFile];

/**
 * Has a server let root in from its next start on, which `startAnew` is. That is MariaDB's own way for lost passwords,
 * `init_file`: who logs in is checked all the while. A cut leaves the files: at later starts they change nothing, and the
 * next change of accounts removes them. A server that is down, as a cut may leave it, is only started.
 */
export async function withWayIn(guest: Guest, startAnew: () => Promise<void>): Promise<void> {
  await guest.write(statementsFile, `${[...rootOn(guest), proxyForAll].join(";\n")};\n`);
  await guest.write(optionFileOn(guest), `[mysqld]\ninit_file = ${statementsFile}\n`);
  await ((await isStopped(guest)) ? startStopped(guest) : startAnew());
  await guest.run(sh`rm -f ${wayInFiles(guest)}`);
}

/** Whether no server answers on the guest's socket because none has started. */
const isStopped = async (guest: Guest): Promise<boolean> =>
  /ERROR 2002/.test((await ask(guest)).why) && (await unitState(guest)) !== "active";

/** Starts a server that is down, and waits until it is in the cluster or keeps root out. */
async function startStopped(guest: Guest): Promise<void> {
  await guest.run(startAsAtBoot(guest));
  const waitOptions = { ...whileItMoves(guest), seconds: startSeconds };
  await eventually(`${vendorOf(guest).title} on ${guest.name} to find the cluster`, waitOptions, async () => {
    await failedToStart(guest);
    const { view, why } = await ask(guest);
    if (view?.cluster_status === "Primary" || saysLockedOut(why)) return true;
    return view ? `it is up, and ${view.cluster_status}` : why;
  });
}
