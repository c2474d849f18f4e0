import { aptGetCommand, buildAptFailureError, runAptScript } from "../guest/apt";
import { recordDataVersionScript } from "../guest/guard";
import type { Guest } from "../guest/guest";
import {
  aptPreferencesFile,
  listInstalledPackagesScript,
  parseMajorVersion,
  printCandidateVersionScript,
  readInstalledVersion,
} from "../guest/packages";
import { sh } from "../guest/shell";
import type { Member } from "../planning/spec";
import { vendorAndVersionOf } from "../planning/versions";
import type { RunContext } from "./runContext";
import { selectPackageSource, type VersionedPackages } from "./packageSource";
import { withStartBlocked, type UpgradablePackages } from "./upgrade";
import { refuseIfWrongMajorVersion } from "./versions";

/** Returns the desired major version if the guest has another one installed. */
export async function pendingMajorVersion(
  { spec }: RunContext,
  guest: Guest,
  { server }: UpgradablePackages,
): Promise<string | undefined> {
  const { version } = vendorAndVersionOf(spec.options);
  const installed = parseMajorVersion(await readInstalledVersion(guest, server.name));
  return installed === undefined || installed === version ? undefined : version;
}

const downloadMarker = "/run/datastores/fetched";
const strictPreferencesFile = "/run/datastores/preferences";
/** The apt command that installs the pinned version. It may be the older one, if an upgrade is reverted in time. */
const installCommand = [
  ...aptGetCommand,
  ...["-o", `Dir::Etc::Preferences=${strictPreferencesFile}`, "-o", "Dpkg::Options::=--force-confdef"],
  ...["-o", "Dpkg::Options::=--force-confold", "install", "--allow-change-held-packages", "--allow-downgrades"],
];

const listPackages = async (guest: Guest, { families }: UpgradablePackages): Promise<string[]> =>
  (await guest.probe(listInstalledPackagesScript(families))).split("\n").filter(Boolean);

/**
 * Downloads the packages of the desired major version, unless it is installed. Call this before the server is stopped,
 * so that a version that is not available causes no downtime. Returns the release that it has downloaded.
 */
export async function downloadMajorVersion(
  cluster: RunContext,
  member: Member,
  packages: VersionedPackages,
): Promise<string | undefined> {
  const guest = await cluster.guest(member.name);
  const version = await pendingMajorVersion(cluster, guest, packages);
  if (version === undefined) return undefined;
  await selectPackageSource(cluster, guest, packages, version);
  const names = await listPackages(guest, packages);
  guest.log(`downloading ${packages.server.title ?? packages.server.name} ${version}`);
  // apt installs an older version only if its priority is above 1000.
  await runAptScript(
    guest,
    sh`
mkdir -p /run/datastores; rm -f ${downloadMarker}; sed 's/^Pin-Priority: .*/Pin-Priority: 1001/' ${aptPreferencesFile} >${strictPreferencesFile}
dpkg --configure -a && fetch 120 ${aptGetCommand} update && fetch 600 ${installCommand} --download-only ${names} && touch ${downloadMarker}`,
    900,
  );
  if ((await guest.probe(sh`[ ! -e ${downloadMarker} ] || echo yes`)) === "")
    throw await buildAptFailureError(guest, "upgrade", names);
  const candidate = await guest.probe(printCandidateVersionScript(packages.server.name, strictPreferencesFile));
  refuseIfWrongMajorVersion(packages.server, version, `${guest.name} is offered`, candidate);
  return candidate.trim();
}

/** Replaces the packages of a stopped member with those of the desired major version, unless it is installed. */
export async function installMajorVersion(
  cluster: RunContext,
  member: Member,
  packages: VersionedPackages,
): Promise<void> {
  const guest = await cluster.guest(member.name);
  if ((await pendingMajorVersion(cluster, guest, packages)) === undefined) return;
  await downloadMajorVersion(cluster, member, packages);
  // A router has no volume, and therefore no record of the version that wrote its data.
  if (member.volume !== "") await guest.run(recordDataVersionScript);
  const names = await listPackages(guest, packages);
  await runAptScript(guest, withStartBlocked(packages.unit, sh`${installCommand} ${names}`), 1800);
  if ((await pendingMajorVersion(cluster, guest, packages)) !== undefined)
    throw await buildAptFailureError(guest, "upgrade", names);
}
