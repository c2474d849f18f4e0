import type { Guest } from "../../../guest/guest";
import { sh, enableUnitScript } from "../../../guest/shell";
import { writeVolumeMarker } from "../../../guest/volume";
import { memoizePerStep } from "../../../member/stepCoordination";
import type { RedisContext } from "../cluster/client";
import { dataFileOrDirectory, dataPath, vendorPackagesAndUser } from "../settings/configuration";
import { replaceLegacyPermissions, type ActionHandler } from "./prepare";
import { takeSnapshot, waitUntilPersisted } from "../persistence/saving";
import { cleanUpClusterState } from "./cleanup";

/**
 * Confirms that a member is healthy at the end of a run. Waits until the cluster is consistent and the member's data
 * are on disk.
 */
export const verifyMemberHealth: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { options, owner } = cluster.spec;
  await memoizePerStep(step, "clean up the cluster state", () => cleanUpClusterState(cluster, guest));
  await replaceLegacyPermissions(cluster, member);
  await guest.run(enableUnitScript(vendorPackagesAndUser(options).server));
  if (options.persistence === "snapshots") await makeFirstSnapshot(cluster, guest);
  else await waitUntilPersisted(cluster, [member.name], guest);
  // Once `hasHadData` is set, the server refuses to start if its data files are missing.
  await writeVolumeMarker(guest, owner, member, { hasHadData: true, left: false });
};

/**
 * Takes a snapshot if the server has none yet. Without a snapshot file, the volume would look as if it had lost its
 * data, and the server would refuse to start.
 */
async function makeFirstSnapshot(cluster: RedisContext, guest: Guest): Promise<void> {
  const file = `${dataPath}/${dataFileOrDirectory(cluster.spec.options)}`;
  if ((await guest.probe(sh`[ ! -e ${file} ] || echo yes`)) === "") await takeSnapshot(cluster, guest);
}
