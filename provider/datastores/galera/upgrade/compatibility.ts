import { Refused } from "../../../errors";
import { parseUpstreamVersion, readInstalledVersion } from "../../../guest/packages";
import { allMemberNames } from "../../../member/runContext";
import { findServingMembers, type GaleraContext } from "../actions/gates";
import { connectToMember } from "../guest";

/** Returns the patch number of a Debian version if it belongs to this major version. */
function patchNumber(packageVersion: string, major: string): number | undefined {
  const version = parseUpstreamVersion(packageVersion) ?? "";
  return version.startsWith(`${major}.`) ? Number(version.split(".")[2]) : undefined;
}

/**
 * Throws if a Percona 8.4 release cannot join the running 8.0 members. 8.0.41 changed the replication protocol, which
 * 8.4 has only from 8.4.4. Call this before that release opens the member's data, because it then cannot go back to
 * 8.0.
 */
export async function refuseIncompatibleRelease(
  cluster: GaleraContext,
  member: string,
  release: string,
): Promise<void> {
  if (cluster.spec.options.vendor !== "percona" || (patchNumber(release, "8.4") ?? Infinity) >= 4) return;
  for (const name of await findServingMembers(cluster, allMemberNames(cluster))) {
    const guest = await connectToMember(cluster, name);
    const installed = await readInstalledVersion(guest, guest.vendor.server);
    if ((patchNumber(installed, "8.0") ?? 0) < 41) continue;
    throw new Refused(
      "cannot upgrade from Percona XtraDB Cluster 8.0.41 or later to a release before 8.4.4, because it could not join",
      `${name} runs ${parseUpstreamVersion(installed)}, and ${member} would run ${parseUpstreamVersion(release)}`,
      "revert `version`, and any change of `image` or `packages`, and run `pulumi up`. Then upgrade with a source that offers 8.4.4 or later",
    );
  }
}
