import { errorMessage } from "../errors";
import { waitUntil } from "../waiting";
import type { Guest } from "./guest";
import { sh } from "./shell";

export const installUnit = "datastores-install";

/** The apt-get command, with the options that every call uses. */
export const aptGetCommand = [
  "apt-get",
  "-q",
  "-y",
  "--no-install-recommends",
  "-o",
  "DPkg::Lock::Timeout=600",
  "-o",
  "Dpkg::Use-Pty=0",
  "-o",
  "Acquire::http::Timeout=20",
  "-o",
  "Acquire::Retries=3",
];

/**
 * The first lines of every package installation script. They do two things:
 * - Wait for cloud-init to finish.
 * - Define the shell function `fetch SECONDS COMMAND`, which runs a download with a timeout, up to three times.
 *
 * `fetch` retries only after a timeout, because apt retries other failures itself. Never run an installation with
 * `fetch`, because the timeout could kill dpkg halfway.
 */
const scriptPreamble = `
! command -v cloud-init >/dev/null || cloud-init status --wait >/dev/null || true
fetch() { for try in 1 2 3; do timeout "$@"; ended=$?; [ $ended = 124 ] || return $ended; done; return 1; }`;

/**
 * Runs a package installation script and waits for it to finish.
 *
 * The script runs in a transient systemd unit, so that a lost connection does not interrupt dpkg. In the script, write
 * `$name` instead of `${name}`. systemd would expand `${name}` before the shell sees it.
 */
export async function runAptScript(guest: Guest, script: string, seconds: number): Promise<void> {
  await startAptScript(guest, script);
  await waitForApt(guest, seconds);
}

/** Starts a script as `runAptScript` does, and returns at once. */
export async function startAptScript(guest: Guest, script: string): Promise<void> {
  await guest.run(sh`systemctl reset-failed ${installUnit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${installUnit} --description="Installation of packages" --service-type=oneshot --setenv=DEBIAN_FRONTEND=noninteractive /bin/bash -c ${scriptPreamble + script}`);
}

/** Waits until no package installation script is running. */
export const waitForApt = (guest: Guest, seconds: number): Promise<void> =>
  waitUntil("packages to be installed", { seconds, log: guest.log }, async () => {
    if (!(await isAptRunning(guest))) return true;
    return (await guest.probe(sh`journalctl -q -o cat -n 1 -u ${installUnit}`)).trim() || "started";
  });

/** Checks whether a package installation script is running. */
export async function isAptRunning(guest: Guest): Promise<boolean> {
  const state = await guest.probe(sh`systemctl show -P ActiveState ${installUnit}`);
  return ["active", "activating", "deactivating"].includes(state.trim());
}

/** Returns the error for a failed installation or upgrade. It quotes apt and dpkg, and suggests a remedy. */
export async function buildAptFailureError(
  guest: Guest,
  operation: "install" | "upgrade",
  packages: string[],
): Promise<Error> {
  const log = (await guest.probe(sh`journalctl -q -o cat -n 15 -u ${installUnit}`).catch(errorMessage)).trim();
  const errorLines = log.split("\n").filter((line) => /^(E:|W:|dpkg)/.test(line));
  const hasNoSource = /Unable to locate|Failed to fetch|no installation candidate|Could not resolve/.test(log);
  const wayForward = hasNoSource
    ? `make sure that ${guest.name} can reach a package source that has them (check there with \`sudo apt-get update && apt-cache policy ${packages.join(" ")}\`)`
    : `find the cause on ${guest.name} with \`sudo journalctl -u ${installUnit}\` and \`df -h\`, and fix it`;
  return new Error(
    `could not ${operation} ${packages.join(", ")}: ${errorLines.join(" | ") || log}. Way forward: ${wayForward}, then run \`pulumi up\` again`,
  );
}
