import { apt, ended, failure, isAtWork, runApt } from "./apt";
import type { Guest } from "./guest";
import { sh } from "./shell";

/** A shell command: prints the version of a Debian package, held or not; nothing when it is not installed. */
export const installedVersion = (name: string): string =>
  sh`dpkg-query -W -f '\${db:Status-Abbrev}\${Version}' ${name} 2>/dev/null | sed -n 's/^[hi]i *//p'`;

/** The version of a Debian package that a guest has; empty when it is not installed. */
export const versionOn = (guest: Guest, name: string): Promise<string> =>
  guest.probe(`${installedVersion(name)} || true`);

/** A shell command: prints the major version of an installed package, such as `10.11` of `1:10.11.6-0+deb12u1`. */
export const installedMajor = (name: string): string =>
  `${installedVersion(name)} | sed -En 's/^([0-9]+:)?([0-9]+[.][0-9]+).*/\\2/p'`;

/** A shell command: prints the version of a Debian package that the package sources offer; nothing where none does. */
export const offeredVersion = (name: string): string =>
  sh`LC_ALL=C apt-cache policy ${name} | sed -n 's/^ *Candidate: *\\([^ (]\\)/\\1/p'`;

/** The major version in a Debian package's version, such as `10.11` in `1:10.11.6-0+deb12u1`; undefined without one. */
export const majorOf = (debian: string): string | undefined => /^(?:\d+:)?(\d+\.\d+)/.exec(debian.trim())?.[1];

/** `10.11.19` of a server's `10.11.19-MariaDB-0+deb12u1` or of a Debian package's `1:10.11.19-0+deb12u1`. */
export const releaseOf = (version: string): string | undefined => /^(?:\d+:)?(\d+(?:\.\d+)+)/.exec(version.trim())?.[1];

/**
 * The major version of a package on the first of these guests that has it. Guests that cannot be reached are skipped.
 */
export async function majorAmong(guests: Promise<Guest>[], name: string): Promise<string | undefined> {
  const versions = await Promise.all(
    guests.map((connecting) =>
      connecting.then(
        (guest) => versionOn(guest, name),
        () => "",
      ),
    ),
  );
  return versions.map(majorOf).find((major) => major !== undefined);
}

/** Those of the packages that are not installed, or only in part. */
export async function missingPackages(guest: Guest, packages: string[]): Promise<string[]> {
  const missing = await guest.probe(
    sh`for name in ${packages}; do dpkg-query -W -f '\${db:Status-Abbrev}' "$name" 2>/dev/null | grep -q '^[hi]i' || echo "$name"; done`,
  );
  return missing.split(/\s+/).filter(Boolean);
}

/**
 * A shell command: lists the packages whose names begin with one of these, each after its state. dpkg-query fails where
 * one beginning has no package, and lists those of the others all the same.
 */
function packagesAmong(beginnings: string[]): string {
  const patterns = beginnings.map((beginning) => `${beginning}*`);
  return sh`{ dpkg-query -W -f '\${db:Status-Abbrev}\${Package}\n' ${patterns} 2>/dev/null || true; }`;
}

/** A shell command: prints the installed packages whose names begin with one of these, held or not. */
export const installedAmong = (beginnings: string[]): string => `${packagesAmong(beginnings)} | sed -n 's/^[hi]i *//p'`;

/** A shell command: prints those of them that apt does not hold. */
export const unheld = (beginnings: string[]): string => `${packagesAmong(beginnings)} | sed -n 's/^ii *//p'`;

/**
 * Makes apt hold the packages whose names begin with one of these. Then neither a timer nor a person who upgrades all
 * packages upgrades them, unless the hold is taken away first. This restarts no server.
 */
export const holdPackages = (guest: Guest, beginnings: string[]): Promise<string> =>
  guest.run(`names=$(${unheld(beginnings)}); [ -z "$names" ] || apt-mark hold $names >/dev/null`);

/**
 * Makes unattended-upgrades leave alone the packages whose names begin with one of these: each machine upgrades by its
 * own timer, which may come on several members at once. unattended-upgrades reads them as Python's regular expressions,
 * and matches from the beginning of a name.
 */
export function sparePackages(guest: Guest, beginnings: string[]): Promise<boolean> {
  const patterns = beginnings.map((beginning) => `"${beginning}"; `).join("");
  return guest.write(
    "/etc/apt/apt.conf.d/99-datastore",
    `// An upgrade restarts the datastore: members take it one after another, when somebody says so.\nUnattended-Upgrade::Package-Blacklist { ${patterns}};\n`,
  );
}

/**
 * Makes needrestart report a unit, and not restart it. On Ubuntu needrestart restarts whatever uses a library that apt
 * has upgraded, by a timer that may come on several members at once. It tries its patterns in no fixed order, so this
 * one names the whole unit.
 */
export async function spareUnit(guest: Guest, unit: string): Promise<void> {
  const pattern = unit.replaceAll(".", "\\.");
  await guest.run("mkdir -p /etc/needrestart/conf.d");
  await guest.write(
    "/etc/needrestart/conf.d/99-datastore.conf",
    `# A restart takes a member out of its cluster: members take it one after another, when somebody says so.\n$nrconf{override_rc}{qr(^${pattern}$)} = 0;\n`,
  );
}

/**
 * Makes apt install one version of these packages where the sources offer several, as a vendor's own sources do.
 * Without this apt would take what a package depends on from the newest version, and then nothing can be installed.
 * `names` may be apt's patterns.
 */
export const preferVersion = (guest: Guest, names: string[], version: string): Promise<boolean> =>
  guest.write(
    "/etc/apt/preferences.d/99-datastore",
    `Package: ${names.join(" ")}\nPin: version ${version}\nPin-Priority: 990\n`,
  );

/** The name of a package that is given as apt takes it: by name, or as `NAME=VERSION`. */
const nameOf = (wanted: string): string => wanted.split("=")[0]!;

/** Installs Debian packages, given as apt takes them: by name, or as `NAME=VERSION` with `*` in the version. */
export async function installPackages(guest: Guest, packages: string[], seconds = 1800): Promise<void> {
  const names = packages.map(nameOf);
  // What a run that was cut has begun may be just these.
  if (await isAtWork(guest)) await ended(guest, seconds);
  if ((await missingPackages(guest, names)).length === 0) return;
  await runApt(guest, installation(packages), seconds);
  const missing = await missingPackages(guest, names);
  if (missing.length > 0) throw await failure(guest, "install", missing);
}

/** The script that installs packages. What is there stays as it is: an upgrade would restart the datastore. */
const installation = (packages: string[]): string => sh`
apt-mark unhold ${packages.map(nameOf)} >/dev/null 2>&1 || true
dpkg --configure -a && fetch 120 ${apt} update && fetch 600 ${apt} install --no-upgrade --download-only ${packages} && ${apt} install --no-upgrade ${packages}`;
