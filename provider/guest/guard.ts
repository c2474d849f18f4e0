import type { Guest } from "./guest";
import { leaseDirectory } from "./lease";
import { printMajorVersionScript } from "./packages";
import { sh } from "./shell";
import {
  volumeHadDataShellCondition,
  markedStoppedShellCondition,
  volumeMarkerFileName,
  mountPoint,
  dataVersionFileName,
} from "./volume";

/**
 * Path of the start guard, the script that decides whether the database's systemd unit may start.
 *
 * `installStartGuard` writes this script last, so its presence proves that the unit's drop-in and helper scripts exist
 * too. All of them are written before the member's first package is installed.
 */
export const startGuardScriptPath = "/usr/local/lib/datastores/may-start";
/**
 * Directory of the lease files, which lock a guest for one `pulumi up`. Programs on the guest, such as the Galera
 * recovery agent, must check that no run holds the lease before they start the database.
 */
export const guestLeaseDirectory = leaseDirectory;
/** Path of the script that flushes the data volume to disk, and then records that the state transfer is complete. */
export const stateTransferFlushScriptPath = "/usr/local/lib/datastores/settle";

/**
 * Path of the script that makes the service user the owner of the data, and records the database version on the volume.
 * The script must run before the server opens the data, so it runs before each start.
 */
export const dataOwnershipScriptPath = "/usr/local/lib/datastores/take";
/**
 * Shell command that records the installed database version on the volume, unless a version is already recorded. Run it
 * before installing another version, so that the record names the version that wrote the data.
 */
export const recordDataVersionScript = sh`! mountpoint -q ${mountPoint} || [ -s ${mountPoint}/${dataVersionFileName} ] || ${dataOwnershipScriptPath}`;
/** The file at the volume's root that identifies the last state transfer that was completely flushed to disk. */
const stampFile = ".transferred";
/** Returns a shell command that identifies a state transfer by the inode and birth time of the file that it created. */
const printTransferIdScript = (transferFile: string) => `stat -c %i:%.9W "${transferFile}" 2>/dev/null`;

/**
 * Returns a shell condition that is true if the last state transfer was completely flushed to disk. `transferFile` is a
 * file that each state transfer recreates, and `root` is the volume's root directory.
 */
export const transferFlushedShellCondition = (transferFile: string, root: string): string =>
  `[ "$(${printTransferIdScript(transferFile)})" = "$(cat "${root}/${stampFile}" 2>/dev/null)" ]`;

/**
 * Shell command that disables two checks of the start guard until the next boot. The checks normally block:
 * - a member that no run has verified yet;
 * - a member whose last state transfer is incomplete.
 *
 * Only a run may start such a member. If it started unattended, it would request a state transfer, possibly from the
 * member that clients write to.
 */
export const allowUnverifiedStartScript = sh`mkdir -p /run/datastores; touch /run/datastores/let-start`;
/** Shell command that undoes `allowUnverifiedStartScript`. */
export const forbidUnverifiedStartScript = "rm -f /run/datastores/let-start";

/** The start conditions and start hooks of a datastore's systemd unit. */
export interface StartGuardOptions {
  /** The server's Debian package. */
  server: string;
  /** The user that the server runs as. */
  user: string;
  /** A file that exists once the server is configured. */
  configured: string;
  /**
   * The data directory, relative to the volume's root. If the volume once held data, the start guard blocks a start
   * while this directory is missing or empty.
   */
  data: string;
  /** A command that runs as root before each start. */
  first: string;
  /** Extra lines for the unit's `[Service]` section, placed above the generated `Exec…` lines. */
  before?: string[];
  /** Extra lines for the unit's `[Service]` section, placed below the generated `Exec…` lines. */
  service?: string[];
  /**
   * Set for databases whose members get their data by state transfer.
   * - `file` is a file that each transfer recreates, relative to the volume's root.
   * - `requestsNewTransfer` is a shell condition that is true if starting the server would request a new transfer.
   */
  transfers?: { file: string; requestsNewTransfer: string };
}

/**
 * Installs the start guard, a script that lets the database's systemd unit start only on the member's own data volume.
 * If the volume is missing or was emptied, the database stays down and the unit's journal gives the reason.
 */
export async function installStartGuard(guest: Guest, service: string, options: StartGuardOptions): Promise<void> {
  const { transfers } = options;
  const scriptDirectory = startGuardScriptPath.replace(/\/[^/]+$/, "");
  const dropInDirectory = `/etc/systemd/system/${service}.d`;
  await guest.run(sh`mkdir -p ${scriptDirectory} ${dropInDirectory}`);
  await guest.write(dataOwnershipScriptPath, claimDataScript(options), { mode: "0755" });
  if (transfers) await guest.write(stateTransferFlushScriptPath, syncTransferScript(transfers.file), { mode: "0755" });
  await guest.write(`${dropInDirectory}/datastore.conf`, unitDropIn(options));
  await guest.run("systemctl daemon-reload");
  // Write the guard last: the unit cannot start without it, and its presence implies that the other files exist.
  await guest.write(startGuardScriptPath, guardScript(options), { mode: "0755" });
}

/**
 * Returns the start guard, the script that decides whether the database may start. For example, it stops an older
 * version from opening a newer version's data.
 */
function guardScript({ server, configured, data, transfers }: StartGuardOptions): string {
  return `#!/bin/sh
# Exit code 1 is systemd's word for "not now": the unit is skipped, not failed.
refuse() { echo "not started: $1"; exit 1; }
[ -e ${configured} ] || refuse "not configured yet"
[ -s ${mountPoint}/${volumeMarkerFileName} ] || refuse "${mountPoint} is not the data volume: it has no ${volumeMarkerFileName}"
! grep -Eq '"left"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${volumeMarkerFileName} || refuse "this member left the cluster"
! ${markedStoppedShellCondition} || refuse "its cluster was stopped: the pulumi up that starts it again does"
${volumeHadDataShellCondition} || [ -e /run/datastores/let-start ] || refuse "this member was not verified yet: the next pulumi up starts it"
${transfers ? incompleteTransferCheck(transfers) : ""}version=$(${printMajorVersionScript(server)})
written=$(cat ${mountPoint}/${dataVersionFileName} 2>/dev/null)
[ -z "$written" ] || dpkg --compare-versions "$version" ge "$written" || refuse "its data were opened by version $written, which $version may not read: version and image say which it is to be"
if ${volumeHadDataShellCondition} && [ -z "$(ls -A ${mountPoint}/${data} 2>/dev/null)" ]; then
  refuse "the data volume once held data and is empty now"
fi
`;
}

/**
 * Returns the shell line that stops the server from starting with the data of an incomplete state transfer. If the
 * server would request a new transfer anyway, it may start, because that transfer replaces the data.
 */
function incompleteTransferCheck({ file, requestsNewTransfer }: NonNullable<StartGuardOptions["transfers"]>): string {
  const isComplete = transferFlushedShellCondition(`${mountPoint}/${file}`, mountPoint);
  return `${isComplete} || ${requestsNewTransfer} || [ -e /run/datastores/let-start ] || refuse "its last state transfer was not whole on the disk when it lost power: the next pulumi up starts it"\n`;
}

/**
 * Returns the script that makes the service user the owner of the data, and records the database version on the volume.
 *
 * The owner may need to change because the user's UID can differ between images. The script decides this from the owner
 * of the top-level directory. It therefore changes that directory last, so that the next start repeats an interrupted
 * `chown`.
 */
function claimDataScript({ server, user, data }: StartGuardOptions): string {
  const path = `${mountPoint}/${data.split("/")[0]!}`;
  return `#!/bin/sh
set -e
[ ! -e ${path} ] || [ "$(stat -c %U:%G ${path})" = ${user}:${user} ] || find ${path} -xdev -depth ! '(' -user ${user} -group ${user} ')' -exec chown -h ${user}:${user} {} +
version=$(${printMajorVersionScript(server)})
[ "$(cat ${mountPoint}/${dataVersionFileName} 2>/dev/null)" != "$version" ] || exit 0
echo "$version" >${mountPoint}/${dataVersionFileName}.new
chmod 644 ${mountPoint}/${dataVersionFileName}.new
sync ${mountPoint}/${dataVersionFileName}.new
mv ${mountPoint}/${dataVersionFileName}.new ${mountPoint}/${dataVersionFileName}
sync -f ${mountPoint}
`;
}

/**
 * Returns the script that flushes a state transfer to disk and then records it as complete. State transfers do not sync
 * their files, so a power loss right after a transfer leaves some files empty.
 */
const syncTransferScript = (transferFile: string): string => `#!/bin/sh
set -e
cd ${mountPoint}
sync -f .
! ${transferFlushedShellCondition(transferFile, ".")} || exit 0
identity=$(${printTransferIdScript(transferFile)} || true)
echo "$identity" >${stampFile}.new
chmod 644 ${stampFile}.new
sync ${stampFile}.new
mv ${stampFile}.new ${stampFile}
sync -f .
`;

/**
 * Returns the systemd drop-in for the database's unit.
 * - A failed start is tried up to five times, because after a power loss the other members may still be booting.
 * - A server that hangs while stopping is killed after a timeout.
 */
function unitDropIn({ first, before = [], service = [], transfers }: StartGuardOptions): string {
  const lines = [
    ...before,
    // The "+" prefix runs these with full privileges, even in a unit that may execute only its server.
    `ExecCondition=+${startGuardScriptPath}`,
    `ExecStartPre=+${dataOwnershipScriptPath}`,
    `ExecStartPre=+${first}`,
    // The "-" prefix ignores failure: a disk that is too full for the stamp file must not stop the server.
    transfers && `ExecStartPost=-+${stateTransferFlushScriptPath}`,
    ...service,
    "SendSIGKILL=yes",
    "Restart=on-failure",
    "RestartSec=5",
    "TimeoutStartSec=infinity",
    "TimeoutStopSec=900",
  ].filter((line) => line !== undefined);
  return `[Unit]\nRequiresMountsFor=${mountPoint}\nStartLimitIntervalSec=900\nStartLimitBurst=5\n\n[Service]\n${lines.join("\n")}\n`;
}
