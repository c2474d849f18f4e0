import type { Guest } from "./guest";
import { folder } from "./lease";
import { installedMajor } from "./packages";
import { sh } from "./shell";
import { hasMarkedData, isMarkedHeld, marker, mountPoint, writtenBy } from "./volume";

/**
 * The script that says whether the unit may start. It is written before a member's first package, and after all else
 * that the unit needs.
 */
export const guard = "/usr/local/lib/datastores/may-start";
/** Where a program on a member that starts its server by itself finds the lease of a run, which it must respect. */
export const leaseFolder = folder;
/** The script that puts on the disk what the volume holds, and says so in a stamp. */
export const settle = "/usr/local/lib/datastores/settle";

/**
 * The script that makes the data the service's own user's, and writes down which version opens them. It runs before
 * each start, and before whatever else makes the server open the data.
 */
export const take = "/usr/local/lib/datastores/take";
/**
 * A shell command: writes down on the volume which version opened its data, where that is not written yet. It has to
 * run before another version is installed, which may never have opened them.
 */
export const signed = sh`! mountpoint -q ${mountPoint} || [ -s ${mountPoint}/${writtenBy} ] || ${take}`;
/** The file beside the marker that says which state transfer was the last to be whole on the disk. */
const stamp = ".transferred";
/** A shell command: prints what tells one state transfer from another, the number and birth of the file it made. */
const identity = (transfer: string) => `stat -c %i:%.9W "${transfer}" 2>/dev/null`;

/**
 * A shell condition: the last state transfer is whole on the disk, and no power cut came before that. `transfer` is a
 * file that each state transfer makes anew.
 */
export const transferred = (transfer: string, root: string): string =>
  `[ "$(${identity(transfer)})" = "$(cat "${root}/${stamp}" 2>/dev/null)" ]`;

/**
 * A shell command: until the next boot, lets a member start that was not verified yet, or that does not hold the whole
 * of its last state transfer. Such a member does not start by itself: a state transfer that nobody asked for may take
 * as its donor the member that clients write to.
 */
export const letStart = sh`mkdir -p /run/datastores; touch /run/datastores/let-start`;

/** What a datastore's unit needs before it may start, and what it does when it starts. */
export interface Start {
  /** The server's package, and the user that it runs as. */
  server: string;
  user: string;
  /** A file that is there once the server is configured. */
  configured: string;
  /**
   * The folder of the data, below the volume's root. A member that has had data does not start while it is missing or
   * empty.
   */
  data: string;
  /** A command that runs as root before each start. */
  first: string;
  /** Lines for the unit's `[Service]` that come before all others, and those that come after. */
  before?: string[];
  service?: string[];
  /**
   * For a datastore whose members get their data by state transfers: a file below the volume's root that each transfer
   * makes anew, and a shell condition under which a start gets a transfer by itself.
   */
  transfers?: { file: string; anew: string };
}

/**
 * Lets the datastore's unit start only on its marked volume. A guest that boots without its disk, or with an emptied
 * one, stays down and says why in the unit's journal.
 */
export async function guardUnit(guest: Guest, service: string, start: Start): Promise<void> {
  const { transfers } = start;
  const scripts = guard.replace(/\/[^/]+$/, "");
  const settings = `/etc/systemd/system/${service}.d`;
  await guest.run(sh`mkdir -p ${scripts} ${settings}`);
  await guest.write(take, takeScript(start), { mode: "0755" });
  if (transfers) await guest.write(settle, settleScript(transfers.file), { mode: "0755" });
  await guest.write(`${settings}/datastore.conf`, unitSettings(start));
  await guest.run("systemctl daemon-reload");
  // The guard is written last: without it the unit starts nothing, and where it is, all of the others are there.
  await guest.write(guard, guardScript(start), { mode: "0755" });
}

/** The guard: says whether the unit may start now. Data that a later version has opened are opened by no older one. */
function guardScript({ server, configured, data, transfers }: Start): string {
  return `#!/bin/sh
# Exit code 1 is systemd's word for "not now": the unit is skipped, not failed.
refuse() { echo "not started: $1"; exit 1; }
[ -e ${configured} ] || refuse "not configured yet"
[ -s ${mountPoint}/${marker} ] || refuse "${mountPoint} is not the data volume: it has no ${marker}"
! grep -Eq '"left"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${marker} || refuse "this member left the cluster"
! ${isMarkedHeld} || refuse "its cluster was stopped: the pulumi up that starts it again does"
${hasMarkedData} || [ -e /run/datastores/let-start ] || refuse "this member was not verified yet: the next pulumi up starts it"
${transfers ? refusesHalfTransfer(transfers) : ""}version=$(${installedMajor(server)})
written=$(cat ${mountPoint}/${writtenBy} 2>/dev/null)
[ -z "$written" ] || dpkg --compare-versions "$version" ge "$written" || refuse "its data were opened by version $written, which $version may not read: version and image say which it is to be"
if ${hasMarkedData} && [ -z "$(ls -A ${mountPoint}/${data} 2>/dev/null)" ]; then
  refuse "the data volume once held data and is empty now"
fi
`;
}

/** A line of the guard: refuses a start on half a state transfer, unless the start gets a new one by itself. */
function refusesHalfTransfer({ file, anew }: NonNullable<Start["transfers"]>): string {
  const isWhole = transferred(`${mountPoint}/${file}`, mountPoint);
  return `${isWhole} || ${anew} || [ -e /run/datastores/let-start ] || refuse "its last state transfer was not whole on the disk when it lost power: the next pulumi up starts it"\n`;
}

/**
 * Makes the data the service's own user's, and writes down which version opens them. On another image that user may
 * have another number. The root of the data is changed last: where a run was cut before that, the next one sees it.
 */
function takeScript({ server, user, data }: Start): string {
  const path = `${mountPoint}/${data.split("/")[0]!}`;
  return `#!/bin/sh
set -e
[ ! -e ${path} ] || [ "$(stat -c %U:%G ${path})" = ${user}:${user} ] || find ${path} -xdev -depth ! '(' -user ${user} -group ${user} ')' -exec chown -h ${user}:${user} {} +
version=$(${installedMajor(server)})
[ "$(cat ${mountPoint}/${writtenBy} 2>/dev/null)" != "$version" ] || exit 0
echo "$version" >${mountPoint}/${writtenBy}.new
chmod 644 ${mountPoint}/${writtenBy}.new
sync ${mountPoint}/${writtenBy}.new
mv ${mountPoint}/${writtenBy}.new ${mountPoint}/${writtenBy}
sync -f ${mountPoint}
`;
}

/**
 * Waits until all that a state transfer brought is on the disk, and then says so in the stamp. State transfers do not
 * see to that themselves, and a power cut right after one leaves empty files among whole ones.
 */
const settleScript = (transfer: string): string => `#!/bin/sh
set -e
cd ${mountPoint}
sync -f .
! ${transferred(transfer, ".")} || exit 0
identity=$(${identity(transfer)} || true)
echo "$identity" >${stamp}.new
chmod 644 ${stamp}.new
sync ${stamp}.new
mv ${stamp}.new ${stamp}
sync -f .
`;

/**
 * What is added to the datastore's unit. A start that fails is tried again, five times in all: after a power cut
 * members find each other only once all of them are back. A stop comes to an end too, also of a server that hangs.
 */
function unitSettings({ first, before = [], service = [], transfers }: Start): string {
  const lines = [
    ...before,
    // The plus: these run with all rights, also in a unit that may execute nothing but its server.
    `ExecCondition=+${guard}`,
    `ExecStartPre=+${take}`,
    `ExecStartPre=+${first}`,
    // The minus: a full disk has no room for the stamp, and that ends no server.
    transfers && `ExecStartPost=-+${settle}`,
    ...service,
    "SendSIGKILL=yes",
    "Restart=on-failure",
    "RestartSec=5",
    "TimeoutStartSec=infinity",
    "TimeoutStopSec=900",
  ].filter((line) => line !== undefined);
  return `[Unit]\nRequiresMountsFor=${mountPoint}\nStartLimitIntervalSec=900\nStartLimitBurst=5\n\n[Service]\n${lines.join("\n")}\n`;
}
