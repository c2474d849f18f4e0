import { sh } from "../../../guest/shell";
import { writeVolumeMarker } from "../../../guest/volume";
import { vendorPackagesAndUser } from "../settings/configuration";
import type { ActionHandler } from "./prepare";
import { stopServerSafely } from "../failover/stopAndPromote";
import { forgetNodeOnAllMembers } from "./cleanup";

/**
 * Removes a member from the cluster permanently. Its server is stopped, and then the other members run `CLUSTER FORGET`
 * for it. They must all do so within one minute, or gossip would reintroduce the node.
 */
export const removeMemberFromCluster: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const views = await stopServerSafely({ cluster, guest, step }, "leave", {
    mark: async () => {
      await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
      await guest.run(sh`systemctl disable --quiet ${vendorPackagesAndUser(cluster.spec.options).server}`);
    },
  });
  const memberView = views.get(member.name);
  if (memberView) await forgetNodeOnAllMembers(cluster, views, memberView.id);
};
