import type { Guest } from "./guest";
import { leaseDirectory } from "./lease";
import { printMajorVersionScript } from "./packages";
import { sh } from "./shell";
import { hasHadDataCondition, markedStoppedCondition, markerFileName, mountPoint, writtenByFileName } from "./volume";

/**
 * Path of the start guard, the script that decides whether the datastore's unit may start. It is written before the
 * member's first package is installed, and after every other file that the unit needs.
 */
export const startGuardPath = "/usr/local/lib/datastores/may-start";
/** Directory of the lease files. A program on a member that starts the database by itself must respect the lease. */
export const leaseFolder = leaseDirectory;
/** Path of the script that flushes the data volume to disk and then records the state transfer in a stamp file. */
export const syncTransferScriptPath = "/usr/local/lib/datastores/settle";

/**
 * Path of the script that gives the service user ownership of the data, and records which version opens it. The script
 * runs before each start, and before anything else that makes the server open the data.
 */
export const claimDataScriptPath = "/usr/local/lib/datastores/take";
/**
 * Shell command that records on the volume which version opened the data, unless that is already recorded. It must run
 * before another version is installed, because the new version may never have opened the data.
 */
export const recordDataVersionScript = sh`! mountpoint -q ${mountPoint} || [ -s ${mountPoint}/${writtenByFileName} ] || ${claimDataScriptPath}`;
/** The file next to the marker that identifies the last state transfer that was completely flushed to disk. */
const stampFile = ".transferred";
/** Returns a shell command that identifies a state transfer by the inode and birth time of the file that it created. */
const printTransferIdScript = (transferFile: string) => `stat -c %i:%.9W "${transferFile}" 2>/dev/null`;

/**
 * Returns a shell condition that is true if the last state transfer was completely flushed to disk before any power
 * loss. `transfer` is a file that each state transfer recreates.
 */
export const transferSyncedCondition = (transferFile: string, root: string): string =>
  `[ "$(${printTransferIdScript(transferFile)})" = "$(cat "${root}/${stampFile}" 2>/dev/null)" ]`;

/**
 * Shell command that, until the next boot, allows a member to start although it is unverified or its last state
 * transfer is incomplete. Such a member never starts by itself, because an unplanned state transfer might pick the
 * member that clients write to as its donor.
 */
export const allowStartScript = sh`mkdir -p /run/datastores; touch /run/datastores/let-start`;

/** The start conditions and start hooks of a datastore's systemd unit. */
export interface StartGuardOptions {
  /** The server's Debian package, and the user that the server runs as. */
  server: string;
  user: string;
  /** A file that exists once the server is configured. */
  configured: string;
  /**
   * The data directory, relative to the volume's root. A member that has had data does not start while this directory
   * is missing or empty.
   */
  data: string;
  /** A command that runs as root before each start. */
  first: string;
  /**
   * Extra lines for the unit's `[Service]` section: `before` precedes the guard's own lines, and `service` follows
   * them.
   */
  before?: string[];
  service?: string[];
  /**
   * Set for datastores whose members get their data by state transfer. `file` is recreated by each transfer, and is
   * relative to the volume's root. `requestsNewTransfer` is a shell condition that is true if a start would request a new transfer.
   */
  transfers?: { file: string; requestsNewTransfer: string };
}

/**
 * Installs the start guard, so that the datastore's unit starts only on its marked volume. A guest that boots without
 * its volume, or with an emptied one, stays down and logs the reason in the unit's journal.
 */
export async function installStartGuard(guest: Guest, service: string, options: StartGuardOptions): Promise<void> {
  const { transfers } = options;
  const scriptDirectory = startGuardPath.replace(/\/[^/]+$/, "");
  const dropInDirectory = `/etc/systemd/system/${service}.d`;
  await guest.run(sh`mkdir -p ${scriptDirectory} ${dropInDirectory}`);
  await guest.write(claimDataScriptPath, claimDataScript(options), { mode: "0755" });
  if (transfers) await guest.write(syncTransferScriptPath, syncTransferScript(transfers.file), { mode: "0755" });
  await guest.write(`${dropInDirectory}/datastore.conf`, unitDropIn(options));
  await guest.run("systemctl daemon-reload");
  // Write the guard last: the unit cannot start without it, and its presence implies that the other files exist.
  await guest.write(startGuardPath, guardScript(options), { mode: "0755" });
}

/**
 * Returns the start guard script. Among other checks, it stops an older version from opening a newer version's data.
 */
function guardScript({ server, configured, data, transfers }: StartGuardOptions): string {
  return `#!/bin/sh
# Exit code 1 is systemd's word for "not now": the unit is skipped, not failed.
refuse() { echo "not started: $1"; exit 1; }
[ -e ${configured} ] || refuse "not configured yet"
[ -s ${mountPoint}/${markerFileName} ] || refuse "${mountPoint} is not the data volume: it has no ${markerFileName}"
! grep -Eq '"left"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${markerFileName} || refuse "this member left the cluster"
! ${markedStoppedCondition} || refuse "its cluster was stopped: the pulumi up that starts it again does"
${hasHadDataCondition} || [ -e /run/datastores/let-start ] || refuse "this member was not verified yet: the next pulumi up starts it"
${transfers ? incompleteTransferCheck(transfers) : ""}version=$(${printMajorVersionScript(server)})
written=$(cat ${mountPoint}/${writtenByFileName} 2>/dev/null)
[ -z "$written" ] || dpkg --compare-versions "$version" ge "$written" || refuse "its data were opened by version $written, which $version may not read: version and image say which it is to be"
if ${hasHadDataCondition} && [ -z "$(ls -A ${mountPoint}/${data} 2>/dev/null)" ]; then
  refuse "the data volume once held data and is empty now"
fi
`;
}

/**
 * Returns the guard line that refuses to start after an incomplete state transfer, unless the start requests a new one.
 */
function incompleteTransferCheck({ file, requestsNewTransfer }: NonNullable<StartGuardOptions["transfers"]>): string {
  const isComplete = transferSyncedCondition(`${mountPoint}/${file}`, mountPoint);
  return `${isComplete} || ${requestsNewTransfer} || [ -e /run/datastores/let-start ] || refuse "its last state transfer was not whole on the disk when it lost power: the next pulumi up starts it"\n`;
}

/**
 * Returns the script that gives the service user ownership of the data, and records which version opens it. The user's
 * UID may differ on another image. The top directory is changed last, so that the next run notices an interrupted
 * change.
 */
function claimDataScript({ server, user, data }: StartGuardOptions): string {
  const path = `${mountPoint}/${data.split("/")[0]!}`;
  return `#!/bin/sh
set -e
[ ! -e ${path} ] || [ "$(stat -c %U:%G ${path})" = ${user}:${user} ] || find ${path} -xdev -depth ! '(' -user ${user} -group ${user} ')' -exec chown -h ${user}:${user} {} +
version=$(${printMajorVersionScript(server)})
[ "$(cat ${mountPoint}/${writtenByFileName} 2>/dev/null)" != "$version" ] || exit 0
echo "$version" >${mountPoint}/${writtenByFileName}.new
chmod 644 ${mountPoint}/${writtenByFileName}.new
sync ${mountPoint}/${writtenByFileName}.new
mv ${mountPoint}/${writtenByFileName}.new ${mountPoint}/${writtenByFileName}
sync -f ${mountPoint}
`;
}

/**
 * Returns the script that flushes a state transfer to disk and then writes the stamp file. State transfers do not sync
 * their files, so a power loss right after one leaves some files empty.
 */
const syncTransferScript = (transferFile: string): string => `#!/bin/sh
set -e
cd ${mountPoint}
sync -f .
! ${transferSyncedCondition(transferFile, ".")} || exit 0
identity=$(${printTransferIdScript(transferFile)} || true)
echo "$identity" >${stampFile}.new
chmod 644 ${stampFile}.new
sync ${stampFile}.new
mv ${stampFile}.new ${stampFile}
sync -f .
`;

/**
 * Returns the systemd drop-in for the datastore's unit. A failed start is tried up to five times, because after a power
 * loss the members find each other only once all of them are back. A stop always finishes, even if the server hangs.
 */
function unitDropIn({ first, before = [], service = [], transfers }: StartGuardOptions): string {
  const lines = [
    ...before,
    // The "+" prefix runs these with full privileges, even in a unit that may execute only its server.
    `ExecCondition=+${startGuardPath}`,
    `ExecStartPre=+${claimDataScriptPath}`,
    `ExecStartPre=+${first}`,
    // The "-" prefix ignores failure: a disk that is too full for the stamp file must not stop the server.
    transfers && `ExecStartPost=-+${syncTransferScriptPath}`,
    ...service,
    "SendSIGKILL=yes",
    "Restart=on-failure",
    "RestartSec=5",
    "TimeoutStartSec=infinity",
    "TimeoutStopSec=900",
  ].filter((line) => line !== undefined);
  return `[Unit]\nRequiresMountsFor=${mountPoint}\nStartLimitIntervalSec=900\nStartLimitBurst=5\n\n[Service]\n${lines.join("\n")}\n`;
}
