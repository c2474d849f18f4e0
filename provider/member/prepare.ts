import type { Guest } from "../guest/guest";
import { holdPackages, printInstalledVersionScript, installPackages } from "../guest/packages";
import { isUnitConfirmedStopped, readUnitState } from "../guest/unit";
import { mountVolume } from "../guest/volume";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";
import { downloadPendingUpgrade, addConfiguredAptSource, type UpgradablePackages } from "./upgrade";
import { matchesMajorVersion, refuseIfWrongMajorVersion, versionToInstall } from "./versions";

/** The datastore-specific part of installing a database's packages. */
export interface PackageInstallation extends UpgradablePackages {
  /** Returns the package arguments for `apt-get install`. */
  packages(version: string | undefined): string[];
  /** Pins apt to one major version of the packages. */
  prefer(guest: Guest, version: string): Promise<unknown>;
  /** Returns the server versions that the guest's package sources offer. */
  offers(guest: Guest): Promise<string[]>;
}

/**
 * Installs the database packages in the cluster's major version, and puts them on hold so that apt does not upgrade
 * them. If that version is unavailable, the error lists the available versions.
 *
 * The image may already contain old packages, and the installation does not upgrade them. So if `upgradeTrigger`
 * requests an upgrade and the database is stopped, this function also performs that upgrade.
 */
export async function installDatabasePackages(
  cluster: RunContext,
  member: Member,
  { packages, prefer, offers, ...serverPackages }: PackageInstallation,
): Promise<void> {
  const { name } = member;
  const { server, families, unit } = serverPackages;
  const guest = await cluster.guest(name);
  await addConfiguredAptSource(guest, cluster);
  const version = await versionToInstall(cluster, member, server);
  if (version !== undefined) await prefer(guest, version);
  await installPackages(guest, packages(version)).catch(async (error) => {
    const offered = await offers(guest);
    if (!offered.some((packageVersion) => matchesMajorVersion({ version }, packageVersion)))
      refuseIfWrongMajorVersion(server, version, `${name} is offered`, offered.join(", "));
    throw error;
  });
  refuseIfWrongMajorVersion(
    server,
    version,
    `${name} has`,
    await guest.probe(printInstalledVersionScript(server.name)),
  );
  await holdPackages(guest, families);
  if (!isUnitConfirmedStopped(await readUnitState(guest, unit))) return;
  const failure = await (await downloadPendingUpgrade(cluster, member, serverPackages))();
  if (failure) throw failure;
}

/** Mounts a member's volume, and grows its file system to the requested size. */
export const mountDataVolume = async ({ guest, spec }: RunContext, member: Member): Promise<void> =>
  mountVolume(await guest(member.name), spec.owner, member, spec.volumeSizes?.[member.name]);
