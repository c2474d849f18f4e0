import { markStopped } from "../../../guest/volume";
import { installUnitGuards, type ActionHandler } from "./prepare";
import { stopSafely } from "../failover/stopAndPromote";

/** Saves a member's data and stops its server. The server stays down, even after a reboot, until a run starts it. */
export const hold: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await stopSafely({ cluster, guest, step }, "hold", {
    // Update the systemd unit first, so that its start check recognizes the "stopped" mark.
    prepare: () => installUnitGuards(cluster, guest),
    // Mark the volume before the stop, so that a reboot in between does not start the server.
    mark: () => markStopped(guest, cluster.spec.owner, member),
  });
};
