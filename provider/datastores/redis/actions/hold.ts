import { markMemberStopped } from "../../../guest/volume";
import { configureSystemdUnit, type ActionHandler } from "./prepare";
import { stopServerSafely } from "../failover/stopAndPromote";

/**
 * Saves a member's data and stops its server. The server stays down, even after a reboot, until `pulumi up` starts it
 * again.
 */
export const stopMemberAndKeepStopped: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await stopServerSafely({ cluster, guest, step }, "hold", {
    // Update the systemd unit first, so that its start check recognizes the "stopped" mark.
    prepare: () => configureSystemdUnit(cluster, guest),
    // Mark the volume before the stop, so that a reboot in between does not start the server.
    mark: () => markMemberStopped(guest, cluster.spec.owner, member),
  });
};
