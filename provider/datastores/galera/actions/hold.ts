import { hold as holdVolume, isHeld } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { names } from "../../../planning/spec";
import { onlyThese, running, type Galera } from "./gates";
import { guarded, type ActionHandler } from "./prepare";
import { stop } from "./stop";

/**
 * Stops a member until its cluster is started again. All that are not held yet are in the cluster before, and without
 * this one after it. It is marked before it stops, so that a boot in between does not start it. A member that is down is
 * only marked.
 */
export const hold: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const present = await running(cluster, allMemberNames(cluster));
  const isPresent = present.includes(member.name);
  if (isPresent) await onlyThese(cluster, await notHeld(cluster, present), guest);
  await guarded(guest);
  await holdVolume(guest, cluster.spec.owner, member);
  await stop(cluster, member);
  const others = present.filter((name) => name !== member.name);
  if (isPresent && others.length > 0) await onlyThese(cluster, others, guest);
};

/** The wanted members that are to be in the cluster until their turn comes: all but those that are held and have gone. */
async function notHeld(cluster: Galera, present: string[]): Promise<string[]> {
  const held = await Promise.all(names(cluster.spec).map(async (name) => isHeld(await cluster.guest(name))));
  return names(cluster.spec).filter((name, index) => !held[index] || present.includes(name));
}
