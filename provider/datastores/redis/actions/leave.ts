import { sh } from "../../../guest/shell";
import { writeMarker } from "../../../guest/volume";
import { vendorOf } from "../settings/configuration";
import type { ActionHandler } from "./prepare";
import { stopSafely } from "../failover/stopAndPromote";
import { forgetNode } from "./cleanup";

/**
 * Removes a member from the cluster permanently. Its server is stopped, and then the other members run `CLUSTER FORGET`
 * for it. They must all do so within one minute, or gossip would reintroduce the node.
 */
export const leave: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const views = await stopSafely({ cluster, guest, step }, "leave", {
    mark: async () => {
      await writeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
      await guest.run(sh`systemctl disable --quiet ${vendorOf(cluster.spec.options).server}`);
    },
  });
  const memberView = views.get(member.name);
  if (memberView) await forgetNode(cluster, views, memberView.id);
};
