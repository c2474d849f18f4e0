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
 * Waits until all members agree, steadily, and each follows or serves. From now on an emptied volume keeps its member
 * from starting.
 */
export const verify: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { options, owner } = cluster.spec;
  await once(step, "are they tidy", () => tidied(cluster, guest));
  await renewRights(cluster, member);
  await guest.run(startedAtBoots(vendorOf(options).server));
  if (options.persistence === "snapshots") await makeFirstSnapshot(cluster, guest);
  else await waitForDisks(cluster, [member.name], guest);
  await mark(guest, owner, member, { hasHadData: true, left: false });
};

/**
 * Has a server that has written no snapshot yet write one: without it a volume that is said to hold data counts as
 * emptied, and its member would not start.
 */
async function makeFirstSnapshot(cluster: Redis, guest: Guest): Promise<void> {
  const file = `${dataPath}/${dataFile(cluster.spec.options)}`;
  if ((await guest.probe(sh`[ ! -e ${file} ] || echo yes`)) === "") await makeSnapshot(cluster, guest);
}
