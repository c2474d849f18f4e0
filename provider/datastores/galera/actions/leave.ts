import { lookAtVolume, mark } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { names } from "../../../planning/spec";
import { onlyThese, running } from "./gates";
import type { ActionHandler } from "./prepare";
import { stop } from "./stop";
import { vendorOf } from "../vendors/vendor";

/**
 * Takes a member out of the cluster: it stops by its own word, so that the others count one fewer and keep their quorum.
 * It starts at no boot any more, and its volume says that it left once the others agree. All who stay are in the cluster
 * before and after that: else what the member holds may be the only copy of the newest rows. One that is down already is
 * only kept from starting.
 */
export const leave: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const wanted = names(cluster.spec);
  const present = await running(cluster, allMemberNames(cluster));
  const staying = allMemberNames(cluster).filter(
    (name) => name !== member.name && (present.includes(name) || wanted.includes(name)),
  );
  const isPresent = present.includes(member.name);
  // The others count a member that still receives its data, which may take hours: where all who stay are in the
  // cluster, it goes without a gate.
  if (isPresent || !wanted.every((name) => present.includes(name)))
    await onlyThese(cluster, isPresent ? [...staying, member.name] : staying, guest);
  await guest.run(`systemctl disable --quiet ${vendorOf(guest).unit}`);
  await stop(cluster, member);
  await onlyThese(cluster, staying, guest);
  const [{ disk, hasHadData }] = await lookAtVolume(guest, cluster.spec.owner, member, ":");
  if (disk === "ours") await mark(guest, cluster.spec.owner, member, { hasHadData, left: true });
};
