import type { PreflightCheck, PreflightHost } from "./check";
import { formatDuration } from "./duration";

/**
 * Checks that a host has no other database server. A conflicting package is an error, because apt would remove it. A
 * server that was installed without apt is only a warning, because it merely competes for resources.
 */
export const checkConflictingServers: PreflightCheck = ({ sight: status, needs }) => {
  const rule = `must not have another database server on a host that runs ${needs.server}`;
  if (status.rivals.length > 0) {
    const packages = status.rivals.map((rival) => rival.split(" ")[0]).join(" ");
    return {
      grave: true,
      rule,
      saw: `apt would remove ${status.rivals.join(", ")}`,
      wayForward: `back up its data, then run \`sudo apt-get remove ${packages}\``,
    };
  }
  if (status.process === undefined) return undefined;
  return { rule, saw: `${status.process} is running`, wayForward: "move it to another machine" };
};

/** The longest time for which apt's daily job normally holds the apt locks. */
const dailyAptJobSeconds = 120;

/**
 * Checks that no long-running process holds the apt locks, because the package installation fails if it cannot get them
 * within ten minutes.
 */
export const checkAptLock: PreflightCheck = ({ sight: { apter: holder } }) => {
  if (holder === undefined || holder.seconds <= dailyAptJobSeconds) return undefined;
  return {
    rule: "no process should hold the apt lock for long",
    saw: `${holder.who} holds the lock and has been running for ${formatDuration(holder.seconds)}`,
    wayForward:
      "check whether the process is waiting for input, and answer or stop it. The installation waits up to ten minutes for the lock",
  };
};

/**
 * Checks that unattended-upgrades neither upgrades the database nor reboots the host. Either action could restart one
 * member while another is still in a state transfer.
 *
 * On a new host, only automatic reboots are reported. Automatic upgrades are harmless on a new host, because the
 * installation will exclude the database's packages from them.
 */
export const checkUnattendedUpgrades: PreflightCheck = (machine) => {
  const { sight: status, needs } = machine;
  const blacklist = needs.packages.map((name) => `"${name}"; `).join("");
  const causes = [
    status.upgrades &&
      !isExcludedFromAutoUpgrades(machine) && {
        what: `upgrades ${needs.server}`,
        remedy: setOptionCommand(`Package-Blacklist { ${blacklist}}`, "99-datastore"),
      },
    status.reboots && {
      what: "reboots the machine",
      remedy: setOptionCommand('Automatic-Reboot "false"', "99-no-reboot"),
    },
  ].filter((cause) => cause !== false);
  if (causes.length === 0) return undefined;
  return {
    rule: "members should restart only on request, one at a time",
    saw: `unattended-upgrades automatically ${causes.map(({ what }) => what).join(" and ")}`,
    wayForward: `run ${causes.map(({ remedy }) => remedy).join(" and ")}`,
  };
};

/** Checks whether unattended-upgrades skips the server's packages, or will once they are installed. */
function isExcludedFromAutoUpgrades({ newcomer, sight: status, needs }: PreflightHost): boolean {
  if (newcomer !== undefined) return true;
  const patterns = status.spared.split(/\s+/).filter(Boolean);
  const prefixes = patterns.map((pattern) => pattern.replace(/^\^|\.\*$/g, ""));
  return needs.packages.every((name) => prefixes.some((prefix) => name.startsWith(prefix)));
}

/** Returns the shell command that sets an unattended-upgrades option. */
const setOptionCommand = (option: string, file: string): string =>
  `\`echo 'Unattended-Upgrade::${option};' | sudo tee /etc/apt/apt.conf.d/${file}\``;
