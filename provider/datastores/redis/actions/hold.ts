import { hold as holdVolume } from "../../../guest/volume";
import { guarded, type ActionHandler } from "./prepare";
import { stopSafely } from "../failover/succession";

/**
 * Stops a member, with its data saved, until its cluster is started again. Its volume says so before it stops: a boot in
 * between starts it no more. Its unit has to know that word first.
 */
export const hold: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await stopSafely({ cluster, guest, step }, "hold", {
    prepare: () => guarded(cluster, guest),
    mark: () => holdVolume(guest, cluster.spec.owner, member),
  });
};
