import type { Guest } from "../../../guest/guest";
import { sh, enableUnitScript } from "../../../guest/shell";
import { writeMarker } from "../../../guest/volume";
import { memoizePerStep } from "../../../member/stepCoordination";
import type { RedisContext } from "../cluster/client";
import { dataFile, dataPath, vendorOf } from "../settings/configuration";
import { upgradeClientPermissions, type ActionHandler } from "./prepare";
import { takeSnapshot, waitUntilPersisted } from "../persistence/saving";
import { cleanUpClusterState } from "./cleanup";

/**
 * Waits until all members agree, each is serving or replicating, and this member's data are on disk. Then marks its
 * volume as initialized, so that the member will not start if the volume is later emptied.
 */
export const verify: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { options, owner } = cluster.spec;
  await memoizePerStep(step, "clean up the cluster state", () => cleanUpClusterState(cluster, guest));
  await upgradeClientPermissions(cluster, member);
  await guest.run(enableUnitScript(vendorOf(options).server));
  if (options.persistence === "snapshots") await makeFirstSnapshot(cluster, guest);
  else await waitUntilPersisted(cluster, [member.name], guest);
  await writeMarker(guest, owner, member, { hasHadData: true, left: false });
};

/**
 * Takes a snapshot if the server has none yet. Otherwise its initialized volume would look emptied, and the member
 * would not start.
 */
async function makeFirstSnapshot(cluster: RedisContext, guest: Guest): Promise<void> {
  const file = `${dataPath}/${dataFile(cluster.spec.options)}`;
  if ((await guest.probe(sh`[ ! -e ${file} ] || echo yes`)) === "") await takeSnapshot(cluster, guest);
}
