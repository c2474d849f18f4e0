import type { Guest } from "../../../guest/guest";
import { sh, startedAtBoots } from "../../../guest/shell";
import { mark } from "../../../guest/volume";
import { once } from "../../../member/turns";
import type { Redis } from "../cluster/client";
import { dataFile, dataPath, vendorOf } from "../settings/configuration";
import { renewRights, type ActionHandler } from "./prepare";
import { makeSnapshot, waitForDisks } from "../persistence/saving";
import { tidied } from "./tidy";

/**
 * Waits until all members agree, each is serving or replicating, and this member's data are on disk. Then marks its
 * volume as initialized, so that the member will not start if the volume is later emptied.
 */
export const verify: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { options, owner } = cluster.spec;
  await once(step, "clean up the cluster state", () => tidied(cluster, guest));
  await renewRights(cluster, member);
  await guest.run(startedAtBoots(vendorOf(options).server));
  if (options.persistence === "snapshots") await makeFirstSnapshot(cluster, guest);
  else await waitForDisks(cluster, [member.name], guest);
  await mark(guest, owner, member, { hasHadData: true, left: false });
};

/**
 * Takes a snapshot if the server has none yet. Otherwise its initialized volume would look emptied, and the member
 * would not start.
 */
async function makeFirstSnapshot(cluster: Redis, guest: Guest): Promise<void> {
  const file = `${dataPath}/${dataFile(cluster.spec.options)}`;
  if ((await guest.probe(sh`[ ! -e ${file} ] || echo yes`)) === "") await makeSnapshot(cluster, guest);
}
