import type { Guest } from "../guest/guest";
import { holdPackages, installedVersion, installPackages } from "../guest/packages";
import { hasEnded, stateOf } from "../guest/unit";
import { mountVolume } from "../guest/volume";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";
import { fetchUpgrade, takeSource, type ServerPackages } from "./upgrade";
import { isVersion, refuseOther, versionToInstall } from "./versions";

/** How the packages of a database come to a member. */
export interface Installation extends ServerPackages {
  /** What apt is to install, given as it takes that. */
  packages(version: string | undefined): string[];
  /** Has apt take the packages from one major version alone. */
  prefer(guest: Guest, version: string): Promise<unknown>;
  /** The versions of the server that the guest's package sources offer. */
  offers(guest: Guest): Promise<string[]>;
}

/**
 * Installs the packages of a database in the version that all members are to have, and has nobody upgrade them. Where
 * apt cannot, it says which version is offered, if that is why. What an image has brought may be old: an upgrade that is
 * due comes with them, unless the server runs.
 */
export async function installVersion(
  cluster: RunContext,
  member: Member,
  { packages, prefer, offers, ...own }: Installation,
): Promise<void> {
  const { name } = member;
  const { server, families, unit } = own;
  const guest = await cluster.guest(name);
  await takeSource(guest, cluster);
  const version = await versionToInstall(cluster, member, server);
  if (version !== undefined) await prefer(guest, version);
  await installPackages(guest, packages(version)).catch(async (error) => {
    const offered = await offers(guest);
    if (!offered.some((debian) => isVersion({ version }, debian)))
      refuseOther(server, version, `${name} is offered`, offered.join(", "));
    throw error;
  });
  refuseOther(server, version, `${name} has`, await guest.probe(installedVersion(server.name)));
  await holdPackages(guest, families);
  if (!hasEnded(await stateOf(guest, unit))) return;
  const failure = await (await fetchUpgrade(cluster, member, own))();
  if (failure) throw failure;
}

/** Mounts a member's volume, with a file system as large as it was asked to be. */
export const mount = async ({ guest, spec }: RunContext, member: Member): Promise<void> =>
  mountVolume(await guest(member.name), spec.owner, member, spec.volumeSizes?.[member.name]);
