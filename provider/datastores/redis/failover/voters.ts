import type { Guest } from "../../../guest/guest";
import { allMemberNames } from "../../../member/runContext";
import { waitUntil } from "../../../waiting";
import type { RedisContext } from "../cluster/client";
import { findSelfNode } from "../cluster/nodes";
import { queryServers, shortTimeoutSeconds } from "../cluster/polling";

/**
 * Waits until a majority of the primaries that own slots know which primary a replica replicates.
 *
 * A primary denies its vote to a node that it still believes to be a primary. The replica then holds no new election
 * for four times `cluster-node-timeout`, and each failover attempt during that time pauses writes in vain.
 */
export const waitUntilVotersKnowReplica = (cluster: RedisContext, guest: Guest): Promise<void> =>
  waitUntil(
    `a majority of the primaries to learn that ${guest.name} is a replica`,
    { seconds: shortTimeoutSeconds, log: guest.log },
    async () => {
      const views = await queryServers(cluster, allMemberNames(cluster));
      const own = views.get(guest.name)?.nodes;
      if (!own) return `${guest.name} does not respond`;
      const replica = findSelfNode(own);
      if (replica.of === undefined) return true;
      const voters = own.filter(({ slots }) => slots !== "").map(({ id }) => id);
      const informed = [...views.values()].filter(
        ({ id, nodes }) =>
          voters.includes(id) && nodes.some((node) => node.id === replica.id && node.of === replica.of),
      );
      return informed.length > voters.length / 2 || `${informed.length} of ${voters.length} know it`;
    },
  );
