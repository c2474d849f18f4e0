import { createHash } from "node:crypto";
import { dirname } from "node:path/posix";
import { aptGetCommand, buildAptFailureError, runAptScript } from "../guest/apt";
import type { Guest } from "../guest/guest";
import {
  listInstalledPackagesScript,
  parseMajorVersion,
  printCandidateVersionScript,
  readInstalledVersion,
} from "../guest/packages";
import { sh } from "../guest/shell";
import type { Member } from "../planning/spec";
import { addConfiguredAptSource, selectPackageSource, type VersionedPackages } from "./packageSource";
import type { RunContext } from "./runContext";
import { refuseIfWrongMajorVersion, type ServerPackage } from "./versions";

/**
 * The file that holds the hash of the `upgradeTrigger` value last applied to a member. The file is on the root disk, so
 * a rebuild that erases the upgraded packages also erases this record.
 */
const upgradeMarkerFile = "/usr/local/lib/datastores/upgraded";

/** The packages of a database that are upgraded together, and the systemd unit that runs its server. */
export interface UpgradablePackages {
  server: ServerPackage;
  /** The prefixes of the package names. */
  families: string[];
  unit: string;
}

/** Returns a hash of the `upgradeTrigger` option, or undefined if it is not set. Members store only this hash. */
function desiredUpgradeHash(options: unknown): string | undefined {
  const { upgradeTrigger } = (options ?? {}) as { upgradeTrigger?: string };
  return upgradeTrigger ? createHash("sha256").update(upgradeTrigger).digest("hex") : undefined;
}

/** Returns the hash of the `upgradeTrigger` value that was last applied on a guest. */
const readUpgradeMarker = async (guest: Guest): Promise<string> =>
  (await guest.probe(sh`cat ${upgradeMarkerFile} 2>/dev/null || true`)).trim();

/** A shell command that prints the hash of the `upgradeTrigger` value that was last applied on a member. */
export const printLastUpgradeHashScript = `echo "upgraded=$(cat ${upgradeMarkerFile} 2>/dev/null)"`;

/**
 * Checks whether a member has had the package upgrade that `upgradeTrigger` requests. The first argument is the parsed
 * output of `printLastUpgradeHashScript`.
 */
export function isPackageUpgradeApplied(
  { upgraded }: Record<string, string | undefined>,
  { spec }: RunContext,
): boolean {
  const desired = desiredUpgradeHash(spec.options);
  return desired === undefined || upgraded === desired;
}

/**
 * A function that installs downloaded packages. It returns its error instead of throwing, because the server must be
 * started again either way.
 */
type InstallUpgrade = () => Promise<Error | undefined>;

/**
 * Downloads the latest release of a member's packages if an upgrade is pending. The server is still running at this
 * point, so a failed download causes no downtime. Returns a function that installs the packages once the server is
 * down.
 */
export async function downloadPendingUpgrade(
  cluster: RunContext,
  member: Member,
  packages: UpgradablePackages | VersionedPackages,
): Promise<InstallUpgrade> {
  const desired = desiredUpgradeHash(cluster.spec.options);
  const guest = await cluster.guest(member.name);
  if (desired === undefined || (await readUpgradeMarker(guest)) === desired) return async () => undefined;
  // A major upgrade that was reverted may have left apt with the other version's repository.
  if ("prefer" in packages && packages.repository)
    await selectPackageSource(
      cluster,
      guest,
      packages,
      parseMajorVersion(await readInstalledVersion(guest, packages.server.name)),
    );
  else await addConfiguredAptSource(guest, cluster);
  const names = (await guest.probe(listInstalledPackagesScript(packages.families))).split("\n").filter(Boolean);
  guest.log(`downloading the latest release of ${packages.server.title ?? packages.server.name}`);
  await downloadLatest(guest, names, packages.server);
  return () => installLatest(guest, names, packages.unit, desired);
}

/**
 * Downloads the latest release of the packages. Throws if that release has a different major version, because only the
 * `version` option may change the major version.
 */
async function downloadLatest(guest: Guest, names: string[], server: ServerPackage): Promise<void> {
  const downloadMarker = `/run/datastores/fetched`;
  await runAptScript(
    guest,
    sh`
rm -f ${downloadMarker}; mkdir -p ${dirname(downloadMarker)}
dpkg --configure -a && fetch 120 ${aptGetCommand} update && fetch 600 ${aptGetCommand} install --only-upgrade --allow-change-held-packages --download-only ${names} && touch ${downloadMarker}`,
    900,
  );
  if ((await guest.probe(sh`[ ! -e ${downloadMarker} ] || echo yes`)) === "")
    throw await buildAptFailureError(guest, "upgrade", names);
  const installed = parseMajorVersion(await readInstalledVersion(guest, server.name));
  refuseIfWrongMajorVersion(
    server,
    installed,
    `${guest.name} is offered`,
    await guest.probe(printCandidateVersionScript(server.name)),
  );
}

/** Installs the downloaded packages while the server is down, and keeps it down. */
async function installLatest(
  guest: Guest,
  names: string[],
  unit: string,
  upgradeHash: string,
): Promise<Error | undefined> {
  const script = sh`apt-mark unhold ${names} >/dev/null
${aptGetCommand} -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install --only-upgrade ${names} && echo ${upgradeHash} >${upgradeMarkerFile}
apt-mark hold ${names} >/dev/null`;
  await runAptScript(guest, withStartBlocked(unit, script), 1800);
  return (await readUpgradeMarker(guest)) === upgradeHash ? undefined : buildAptFailureError(guest, "upgrade", names);
}

/** Wraps a script that installs packages. Packages start their servers, but only a step may do that. */
export function withStartBlocked(unit: string, script: string): string {
  const dropIn = `/run/systemd/system/${unit}.d/upgrade.conf`;
  return [
    "",
    sh`mkdir -p ${dirname(dropIn)}; printf '[Service]\\nExecCondition=/bin/false\\n' >${dropIn}; systemctl daemon-reload`,
    script,
    sh`rm -f ${dropIn}; systemctl daemon-reload`,
  ].join("\n");
}
