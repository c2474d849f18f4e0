import { addAptSource, type AptSource } from "../guest/aptSources";
import type { Guest } from "../guest/guest";
import { sh } from "../guest/shell";
import type { RunContext } from "./runContext";
import type { UpgradablePackages } from "./upgrade";
import { matchesMajorVersion } from "./versions";

/** Adds the apt source from the `packages` option, if it is set. Returns whether it is. */
export async function addConfiguredAptSource(guest: Guest, { spec }: RunContext): Promise<boolean> {
  const { packages } = (spec.options ?? {}) as { packages?: AptSource };
  if (packages) await addAptSource(guest, packages);
  return packages !== undefined;
}

/** The packages of a database, and how to get those of one major version. */
export interface VersionedPackages extends UpgradablePackages {
  /** Pins apt to one major version of the packages. */
  prefer(guest: Guest, version: string): Promise<unknown>;
  /** Returns the vendor's repository of a major version. Omitted if the packages come from the distribution. */
  repository?(guest: Guest, version: string | undefined): Promise<AptSource>;
}

/**
 * Makes apt offer one major version, or any if `version` is undefined. The source is the `packages` argument, or else
 * the image's own sources, or else the vendor's repository.
 */
export async function selectPackageSource(
  cluster: RunContext,
  guest: Guest,
  { server, prefer, repository }: VersionedPackages,
  version: string | undefined,
): Promise<void> {
  const isConfigured = await addConfiguredAptSource(guest, cluster);
  if (version !== undefined) await prefer(guest, version);
  if (isConfigured || !repository) return;
  const offered = (await guest.probe(sh`apt-cache madison ${server.name} | cut -d '|' -f 2`)).split(/\s+/);
  if (!offered.some((each) => each !== "" && matchesMajorVersion({ version }, each)))
    await addAptSource(guest, await repository(guest, version));
}
