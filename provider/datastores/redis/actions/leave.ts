import { sh } from "../../../guest/shell";
import { mark } from "../../../guest/volume";
import { vendorOf } from "../settings/configuration";
import type { ActionHandler } from "./prepare";
import { stopSafely } from "../failover/succession";
import { forget } from "./tidy";

/**
 * Removes a member from the cluster permanently. The member stops, and all others forget it within the minute for which
 * `CLUSTER FORGET` ignores gossip about it.
 */
export const leave: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const views = await stopSafely({ cluster, guest, step }, "leave", {
    mark: async () => {
      await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
      await guest.run(sh`systemctl disable --quiet ${vendorOf(cluster.spec.options).server}`);
    },
  });
  const memberView = views.get(member.name);
  if (memberView) await forget(cluster, views, memberView.id);
};
