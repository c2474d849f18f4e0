import { aptGetCommand, waitForApt, buildAptFailureError, isAptRunning, runAptScript, startAptScript } from "./apt";
import type { Guest } from "./guest";
import { sh } from "./shell";

/** Returns a shell command that prints the installed version of a Debian package, or nothing if it is not installed. */
export const printInstalledVersionScript = (name: string): string =>
  sh`dpkg-query -W -f '\${db:Status-Abbrev}\${Version}' ${name} 2>/dev/null | sed -n 's/^[hi]i *//p'`;

/** Returns the version of a Debian package on a guest, or an empty string if it is not installed. */
export const readInstalledVersion = (guest: Guest, name: string): Promise<string> =>
  guest.probe(`${printInstalledVersionScript(name)} || true`);

/**
 * Returns a shell command that prints a package's installed major version, such as `10.11` for `1:10.11.6-0+deb12u1`.
 */
export const printMajorVersionScript = (name: string): string =>
  `${printInstalledVersionScript(name)} | sed -En 's/^([0-9]+:)?([0-9]+[.][0-9]+).*/\\2/p'`;

/** Returns a shell command that prints apt's candidate version of a package, or nothing if no source offers it. */
export function printCandidateVersionScript(name: string, preferences?: string): string {
  const command = preferences === undefined ? ["policy"] : ["-o", `Dir::Etc::Preferences=${preferences}`, "policy"];
  return sh`LC_ALL=C apt-cache ${command} ${name} | sed -n 's/^ *Candidate: *\\([^ (]\\)/\\1/p'`;
}

/** Returns the major version in a Debian version, such as `10.11` for `1:10.11.6-0+deb12u1`, or undefined. */
export const parseMajorVersion = (debianVersion: string): string | undefined =>
  /^(?:\d+:)?(\d+\.\d+)/.exec(debianVersion.trim())?.[1];

/**
 * Returns the upstream version, such as `10.11.19` for a server's `10.11.19-MariaDB-0+deb12u1` or a package's
 * `1:10.11.19-0+deb12u1`.
 */
export const parseUpstreamVersion = (version: string): string | undefined =>
  /^(?:\d+:)?(\d+(?:\.\d+)+)/.exec(version.trim())?.[1];

/** The version queries that are in progress, by guest and package name. */
const pendingQueries = new WeakMap<Guest, Map<string, Promise<string>>>();

/**
 * Reads a package's version, or joins a query that is in progress. All new members ask about each other at the same
 * time, so the number of commands would otherwise grow with the square of the cluster's size.
 */
function readInstalledVersionShared(guest: Guest, name: string): Promise<string> {
  const queries = pendingQueries.get(guest) ?? new Map<string, Promise<string>>();
  const query = queries.get(name) ?? readInstalledVersion(guest, name).finally(() => queries.delete(name));
  pendingQueries.set(guest, queries.set(name, query));
  return query;
}

/** Returns the major version of a package on the first guest that has it. Unreachable guests are skipped. */
export async function findInstalledMajorVersion(guests: Promise<Guest>[], name: string): Promise<string | undefined> {
  const versions = await Promise.all(
    guests.map((connecting) =>
      connecting.then(
        (guest) => readInstalledVersionShared(guest, name),
        () => "",
      ),
    ),
  );
  return versions.map(parseMajorVersion).find((major) => major !== undefined);
}

/** Returns the given packages that are not fully installed. */
export async function findMissingPackages(guest: Guest, packages: string[]): Promise<string[]> {
  const missing = await guest.probe(
    sh`for name in ${packages}; do dpkg-query -W -f '\${db:Status-Abbrev}' "$name" 2>/dev/null | grep -q '^[hi]i' || echo "$name"; done`,
  );
  return missing.split(/\s+/).filter(Boolean);
}

/**
 * Returns a shell command that lists the dpkg state and name of each package whose name starts with one of `prefixes`.
 * The exit code is ignored, because dpkg-query fails if any prefix has no match.
 */
function listPackagesScript(prefixes: string[]): string {
  const patterns = prefixes.map((prefix) => `${prefix}*`);
  return sh`{ dpkg-query -W -f '\${db:Status-Abbrev}\${Package}\n' ${patterns} 2>/dev/null || true; }`;
}

/** Returns a shell command that lists the installed packages whose names start with one of `prefixes`. */
export const listInstalledPackagesScript = (prefixes: string[]): string =>
  `${listPackagesScript(prefixes)} | sed -n 's/^[hi]i *//p'`;

/**
 * Returns a shell command that lists the installed packages that are not on hold (`apt-mark hold`). Only names that
 * start with one of `prefixes` are listed.
 */
export const listPackagesNotOnHoldScript = (prefixes: string[]): string =>
  `${listPackagesScript(prefixes)} | sed -n 's/^ii *//p'`;

/**
 * Runs `apt-mark hold` on the packages whose names start with one of `prefixes`. Neither automatic upgrades nor a
 * manual `apt upgrade` will then upgrade them. It is safe to call while the database is running.
 */
export const holdPackages = (guest: Guest, prefixes: string[]): Promise<string> =>
  guest.run(`names=$(${listPackagesNotOnHoldScript(prefixes)}); [ -z "$names" ] || apt-mark hold $names >/dev/null`);

/**
 * Excludes the packages whose names start with one of `prefixes` from unattended-upgrades. An upgrade restarts the
 * database, and members do not coordinate their automatic upgrades, so several could restart at once.
 *
 * unattended-upgrades treats each prefix as a Python regular expression that is anchored at the start of the name.
 */
export function excludeFromUnattendedUpgrades(guest: Guest, prefixes: string[]): Promise<boolean> {
  const patterns = prefixes.map((prefix) => `"${prefix}"; `).join("");
  return guest.write(
    "/etc/apt/apt.conf.d/99-datastore",
    `// An upgrade restarts the datastore: members take it one after another, when somebody says so.\nUnattended-Upgrade::Package-Blacklist { ${patterns}};\n`,
  );
}

/**
 * Stops needrestart from restarting a systemd unit. On Ubuntu, needrestart restarts every service that uses an upgraded
 * library, and that may happen on several members at once.
 */
export async function excludeFromNeedrestart(guest: Guest, unit: string): Promise<void> {
  // needrestart tries its patterns in no fixed order, so this pattern matches the unit's full name.
  const pattern = unit.replaceAll(".", "\\.");
  await guest.run("mkdir -p /etc/needrestart/conf.d");
  await guest.write(
    "/etc/needrestart/conf.d/99-datastore.conf",
    `# A restart takes a member out of its cluster: members take it one after another, when somebody says so.\n$nrconf{override_rc}{qr(^${pattern}$)} = 0;\n`,
  );
}

export const aptPreferencesFile = "/etc/apt/preferences.d/99-datastore";

/**
 * Pins packages to one version in apt's preferences. `names` may contain apt patterns.
 *
 * Vendor repositories offer several versions. Without a pin, apt would pick the newest version of each dependency, and
 * the installation would fail.
 */
export const pinPackageVersion = (guest: Guest, names: string[], version: string): Promise<boolean> =>
  guest.write(aptPreferencesFile, `Package: ${names.join(" ")}\nPin: version ${version}\nPin-Priority: 990\n`);

/** Returns the package name from `NAME` or `NAME=VERSION`. */
const packageName = (packageSpec: string): string => packageSpec.split("=")[0]!;

/** Installs Debian packages, each given as `NAME` or `NAME=VERSION`. The version may contain `*`. */
export async function installPackages(guest: Guest, packages: string[], seconds = 1800): Promise<void> {
  const names = packages.map(packageName);
  // An interrupted run may still be installing these same packages.
  if (await isAptRunning(guest)) await waitForApt(guest, seconds);
  if ((await findMissingPackages(guest, names)).length === 0) return;
  await runAptScript(guest, installScript(packages), seconds);
  const missing = await findMissingPackages(guest, names);
  if (missing.length > 0) throw await buildAptFailureError(guest, "install", missing);
}

/**
 * Begins to install packages. A later `installPackages` waits for that, and repeats it if it has failed. The caller must
 * reload systemd and start the packages' services.
 */
export async function startInstallingPackages(guest: Guest, packages: string[]): Promise<void> {
  const missing = await findMissingPackages(guest, packages);
  if (missing.length === 0 || (await isAptRunning(guest))) return;
  // The database's installation has usually just updated the package lists. SYSTEMD_OFFLINE skips several slow reloads.
  const withoutUpdate = sh`\nSYSTEMD_OFFLINE=1 ${aptGetCommand} install --no-upgrade ${missing} && exit`;
  await startAptScript(guest, withoutUpdate + installScript(missing));
}

/** Returns the script that installs packages. It upgrades nothing, because an upgrade would restart the datastore. */
const installScript = (packages: string[]): string => sh`
apt-mark unhold ${packages.map(packageName)} >/dev/null 2>&1 || true
dpkg --configure -a && fetch 120 ${aptGetCommand} update && fetch 600 ${aptGetCommand} install --no-upgrade --download-only ${packages} && ${aptGetCommand} install --no-upgrade ${packages}`;
