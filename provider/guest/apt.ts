import { reason } from "../errors";
import { eventually } from "../eventually";
import type { Guest } from "./guest";
import { sh } from "./shell";

const unit = "datastores-install";

/** The words that all calls of apt-get begin with. */
export const apt = [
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
 * What a script may use that fetches packages. A mirror that hangs is asked again, for indexes sooner than for packages;
 * apt has already tried again whatever it gives up itself. Only fetching has a time limit: dpkg, once begun, runs to its
 * end.
 */
const fetching = `
! command -v cloud-init >/dev/null || cloud-init status --wait >/dev/null || true
fetch() { for try in 1 2 3; do timeout "$@"; ended=$?; [ $ended = 124 ] || return $ended; done; return 1; }`;

/**
 * Runs a script that installs packages, to its end. It runs in a transient unit, so that a lost connection or a killed
 * run does not interrupt dpkg; the next run finds the unit and waits for it. No variable of the script stands in braces,
 * for systemd would take it for one of its own.
 */
export async function runApt(guest: Guest, script: string, seconds: number): Promise<void> {
  await guest.run(sh`systemctl reset-failed ${unit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${unit} --description="Installation of packages" --service-type=oneshot --setenv=DEBIAN_FRONTEND=noninteractive /bin/bash -c ${fetching + script}`);
  await ended(guest, seconds);
}

/** Waits until no script installs packages. */
export const ended = (guest: Guest, seconds: number): Promise<void> =>
  eventually("packages to be installed", { seconds, log: guest.log }, async () => {
    if (!(await isAtWork(guest))) return true;
    return (await guest.probe(sh`journalctl -q -o cat -n 1 -u ${unit}`)).trim() || "started";
  });

/** Whether a script installs packages at this moment. */
export async function isAtWork(guest: Guest): Promise<boolean> {
  const state = await guest.probe(sh`systemctl show -P ActiveState ${unit}`);
  return ["active", "activating", "deactivating"].includes(state.trim());
}

/** The error for what the last script did not do with packages: what apt and dpkg said, and what a person can do. */
export async function failure(guest: Guest, what: "install" | "upgrade", packages: string[]): Promise<Error> {
  const log = (await guest.probe(sh`journalctl -q -o cat -n 15 -u ${unit}`).catch(reason)).trim();
  const complaints = log.split("\n").filter((line) => /^(E:|W:|dpkg)/.test(line));
  const hasNoSource = /Unable to locate|Failed to fetch|no installation candidate|Could not resolve/.test(log);
  const wayForward = hasNoSource
    ? `let ${guest.name} reach a package source that has them, as \`sudo apt-get update && apt-cache policy ${packages.join(" ")}\` there shows`
    : `see on ${guest.name} why, with \`sudo journalctl -u ${unit}\` and \`df -h\`, and mend it`;
  return new Error(
    `could not ${what} ${packages.join(", ")}: ${complaints.join(" | ") || log}. Way forward: ${wayForward}, then run \`pulumi up\` again`,
  );
}
