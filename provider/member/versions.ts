import { Refused } from "../errors";
import { findInstalledMajorVersion, readInstalledVersion } from "../guest/packages";
import { observeDataVolume } from "../guest/volume";
import type { Member } from "../planning/spec";
import { vendorAndVersionOf } from "../planning/versions";
import { guestsOfOtherMembers, type RunContext } from "./runContext";

/** The package that determines the database's version. */
export interface ServerPackage {
  name: string;
  /** The server's display name, which messages put before its version. */
  title?: string;
}

/** Checks whether a Debian package version, such as `1:10.11.6-0+deb12u1`, belongs to the desired major version. */
export const matchesMajorVersion = ({ version }: { version?: string }, packageVersion: string): boolean =>
  version === undefined || packageVersion.replace(/^\d+:/, "").startsWith(`${version}.`);

/** Returns the `version` option or, if it is not set, the major version that the other members have. */
const clusterVersion = async (cluster: RunContext, name: string, server: ServerPackage): Promise<string | undefined> =>
  vendorAndVersionOf(cluster.spec.options).version ??
  (await findInstalledMajorVersion(guestsOfOtherMembers(cluster, name), server.name));

/**
 * Returns the major version to install on a member. It is the first of these that exists:
 * 1. the `version` option;
 * 2. the version installed on another member;
 * 3. the version that last opened this member's data.
 */
export const versionToInstall = async (
  cluster: RunContext,
  member: Member,
  server: ServerPackage,
): Promise<string | undefined> =>
  (await clusterVersion(cluster, member.name, server)) ??
  (await observeDataVolume(await cluster.guest(member.name), cluster.spec.owner, member, ":"))[0].writtenBy;

/**
 * Throws if a member's installed major version differs from the cluster's version. The cluster's version is the
 * `version` option or, if that is not set, the version on the other members.
 *
 * Call this before every start. The check during installation is not enough, because the other members may have had no
 * packages to compare with at that time.
 */
export async function refuseIfVersionDiffersFromCluster(
  cluster: RunContext,
  { name }: Member,
  server: ServerPackage,
): Promise<void> {
  const version = await clusterVersion(cluster, name, server);
  const guest = await cluster.guest(name);
  refuseIfWrongMajorVersion(server, version, `${name} has`, await readInstalledVersion(guest, server.name));
}

/** Throws `Refused` if a package version does not belong to the desired major version. */
export function refuseIfWrongMajorVersion(
  server: ServerPackage,
  desired: string | undefined,
  messagePrefix: string,
  packageVersion: string,
): void {
  const version = packageVersion.trim();
  if (version === "" || matchesMajorVersion({ version: desired }, version)) return;
  const observed = [messagePrefix, server.title, version].filter(Boolean).join(" ");
  throw new Refused(
    "cannot use a major version of the database other than the cluster's `version`",
    `${observed}, but ${desired} is required`,
    "set `packages` to a source that offers that version, or `image` to an image whose sources do. Or set `version` to the version that is offered. For a new cluster, you can also omit `version`",
  );
}
