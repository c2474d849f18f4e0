import { Refused } from "../../../errors";
import { waitUntil } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import { memberNamesOf } from "../../../planning/spec";
import { waitForClusterAgreement } from "../cluster/agreement";
import { getServerViewOrThrow, shortTimeoutSeconds, queryServers, type ServerViews } from "../cluster/polling";
import { memberAddress, runReadCommands, runWriteCommands, type RedisContext } from "../cluster/client";
import { port } from "../settings/configuration";
import { isEstablishedNode, findSelfNode } from "../cluster/nodes";
import type { ActionHandler } from "./prepare";
import { shardOf } from "../status";
import { intersectSlots, divideSlotsEvenly, unionSlots, complementSlots, parseSlots } from "../slots/slots";

/** The first member of a shard, which becomes its primary. */
interface InitialPrimary {
  name: string;
  guest: Guest;
}

/** Forms a cluster from the first member of each shard, and divides the slots among them. */
export const bootstrapCluster: ActionHandler = async (cluster) => {
  const members = memberNamesOf(cluster.spec);
  const firstMembers = members.filter((name) => members.find((other) => shardOf(other) === shardOf(name)) === name);
  const primaries = await Promise.all(
    firstMembers.map(async (name): Promise<InitialPrimary> => ({ name, guest: await cluster.guest(name) })),
  );
  const views = await queryServers(cluster, firstMembers);
  await refuseIfNotEmpty(cluster, primaries, views);
  await assignEpochs(cluster, primaries, views);
  await introducePrimaries(cluster, primaries);
  await assignSlots(cluster, primaries);
  await waitForClusterAgreement(cluster, firstMembers, primaries[0]!.guest, "in");
};

async function refuseIfNotEmpty(
  { authority }: RedisContext,
  primaries: InitialPrimary[],
  views: ServerViews,
): Promise<void> {
  for (const { name, guest } of primaries) {
    // Throws if the member did not respond.
    getServerViewOrThrow(views, name);
    const [keys] = await runReadCommands(guest, authority, [["DBSIZE"]]);
    if (keys !== 0)
      throw new Refused(
        "cannot bootstrap a cluster from a member that has keys",
        `${name} holds ${String(keys)} keys`,
        "delete the keys if they are not needed. Otherwise give the member another volume",
      );
  }
}

/** Gives each initial primary a distinct config epoch, as Redis requires. This must happen before `CLUSTER MEET`. */
async function assignEpochs(
  { authority }: RedisContext,
  primaries: InitialPrimary[],
  views: ServerViews,
): Promise<void> {
  for (const [index, { name, guest }] of primaries.entries()) {
    const { nodes } = getServerViewOrThrow(views, name);
    if (nodes.length === 1 && findSelfNode(nodes).epoch === 0)
      await runWriteCommands(guest, authority, [["CLUSTER", "SET-CONFIG-EPOCH", index + 1]]);
  }
}

/** Sends `CLUSTER MEET` from the first primary to the others, and waits until they all know each other. */
async function introducePrimaries(cluster: RedisContext, primaries: InitialPrimary[]): Promise<void> {
  const [{ guest }, ...others] = primaries as [InitialPrimary, ...InitialPrimary[]];
  const all = primaries.map(({ name }) => name);
  await runWriteCommands(
    guest,
    cluster.authority,
    others.map(({ name }) => ["CLUSTER", "MEET", memberAddress(cluster, name), port]),
  );
  await waitUntil(
    `${all.join(", ")} to know each other`,
    { seconds: shortTimeoutSeconds, log: guest.log },
    async () => {
      const views = await queryServers(cluster, all);
      const ids = [...views.values()].map(({ id }) => id);
      const knowsAll = (name: string) => {
        const known = views.get(name)?.nodes.filter(isEstablishedNode) ?? [];
        return ids.every((id) => known.some((node) => node.id === id));
      };
      const waiting = all.filter((name) => !knowsAll(name));
      return waiting.length === 0 || `some nodes are still unknown to ${waiting.join(", ")}`;
    },
  );
}

/** Assigns each primary its share of the slots. Skips slots that an interrupted run has already assigned. */
async function assignSlots(cluster: RedisContext, primaries: InitialPrimary[]): Promise<void> {
  const views = await queryServers(
    cluster,
    primaries.map(({ name }) => name),
  );
  const unassigned = complementSlots(
    unionSlots(...[...views.values()].map(({ nodes }) => parseSlots(findSelfNode(nodes).slots))),
  );
  const shares = divideSlotsEvenly(primaries.length);
  for (const [index, { guest }] of primaries.entries()) {
    const rangeBounds = intersectSlots(shares[index]!, unassigned).flat();
    if (rangeBounds.length > 0)
      await runWriteCommands(guest, cluster.authority, [["CLUSTER", "ADDSLOTSRANGE", ...rangeBounds]]);
  }
}
