import { markStopped } from "../../../guest/volume";
import { installUnitGuards, type ActionHandler } from "./prepare";
import { stopSafely } from "../failover/stopAndPromote";

/**
 * Saves a member's data and keeps it stopped until the cluster is started again. The volume is marked before the stop,
 * so that a reboot in between does not start the server. The unit's guards are updated first, so that they recognize
 * the mark.
 */
export const hold: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await stopSafely({ cluster, guest, step }, "hold", {
    prepare: () => installUnitGuards(cluster, guest),
    mark: () => markStopped(guest, cluster.spec.owner, member),
  });
};
