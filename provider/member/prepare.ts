import type { Guest } from "../guest/guest";
import { holdPackages, printInstalledVersionScript, installPackages } from "../guest/packages";
import { isUnitConfirmedStopped, readUnitState } from "../guest/unit";
import { mountVolume } from "../guest/volume";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";
import { installMajorVersion } from "./majorUpgrade";
import { selectPackageSource, type VersionedPackages } from "./packageSource";
import { downloadPendingUpgrade } from "./upgrade";
import { matchesMajorVersion, refuseIfWrongMajorVersion, versionToInstall } from "./versions";

/** The datastore-specific part of installing a database's packages. */
export interface PackageInstallation extends VersionedPackages {
  /** Returns the package arguments for `apt-get install`. */
  packages(version: string | undefined): string[];
  /** Returns the server versions that the guest's package sources offer. */
  offers(guest: Guest): Promise<string[]>;
}

/**
 * Installs the database packages in the cluster's major version, and puts them on hold so that apt does not upgrade
 * them. If that version is unavailable, the error lists the available versions. A stopped member that has another
 * major version from the vendor's repository gets the desired one.
 *
 * The image may already contain old packages, and the installation does not upgrade them. So if `upgradeTrigger`
 * requests an upgrade and the database is stopped, this function also performs that upgrade.
 */
export async function installDatabasePackages(
  cluster: RunContext,
  member: Member,
  { packages, offers, ...serverPackages }: PackageInstallation,
): Promise<void> {
  const { name } = member;
  const { server, families, unit } = serverPackages;
  const guest = await cluster.guest(name);
  const version = await versionToInstall(cluster, member, server);
  await selectPackageSource(cluster, guest, serverPackages, version);
  await installPackages(guest, packages(version)).catch(async (error) => {
    const offered = await offers(guest);
    if (!offered.some((packageVersion) => matchesMajorVersion({ version }, packageVersion)))
      refuseIfWrongMajorVersion(server, version, `${name} is offered`, offered.join(", "));
    throw error;
  });
  const isStopped = async () => isUnitConfirmedStopped(await readUnitState(guest, unit));
  if (serverPackages.repository && (await isStopped())) await installMajorVersion(cluster, member, serverPackages);
  refuseIfWrongMajorVersion(
    server,
    version,
    `${name} has`,
    await guest.probe(printInstalledVersionScript(server.name)),
  );
  await holdPackages(guest, families);
  if (!(await isStopped())) return;
  const failure = await (await downloadPendingUpgrade(cluster, member, serverPackages))();
  if (failure) throw failure;
}

/** Mounts a member's volume, and grows its file system to the requested size. */
export const mountDataVolume = async ({ guest, spec }: RunContext, member: Member): Promise<void> =>
  mountVolume(await guest(member.name), spec.owner, member, spec.volumeSizes?.[member.name]);
