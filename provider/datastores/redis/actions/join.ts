import { Refused } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { Step as Planned } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { waitForAgreement } from "../cluster/agreement";
import { answerOf, viewsOf, type Views } from "../cluster/answering";
import { addressOf, ask, tell, type Redis, type Said } from "../cluster/client";
import { dataPath, port } from "../settings/configuration";
import { waitUntilItHasAll } from "../failover/following";
import { isKnown, selfOf, type Node } from "../cluster/nodes";
import type { Action } from "../plan";
import type { ActionHandler } from "./prepare";
import { othersOfShard } from "../shards";
import { clean, start } from "./start";
import { stopSafely } from "../failover/succession";

/** Has a member meet the cluster, and follow the one that owns the slots of its shard. */
export const join: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const views = await enter(cluster, member, guest);
  const primary = primaryFor(member.name, views);
  const { nodes, info } = answerOf(views, member.name);
  const self = selfOf(nodes);
  if (!primary || self.slots !== "") return;
  const isPrimary = self.of === undefined;
  const [keys] = isPrimary ? await ask(guest, cluster.authority, [["DBSIZE"]]) : [0];
  // The first slots of its shard are on their way to it: the others follow it.
  if (keys !== 0 && primary.slots === "") return;
  const hasServed = isPrimary && Number(info.master_repl_offset ?? 0) > 0;
  if (keys !== 0 || hasServed) {
    await startWithoutData(cluster, member, step);
    return join(cluster, member, step);
  }
  if (self.of !== primary.id) await tell(guest, cluster.authority, [["CLUSTER", "REPLICATE", primary.id]]);
  await waitUntilItHasAll(cluster, guest, primary.id);
};

/** Has a member and the cluster know each other. Returns what all that are in it say then. */
async function enter(cluster: Redis, member: Member, guest: Guest): Promise<Views> {
  const views = await viewsOf(cluster, allMemberNames(cluster));
  const own = answerOf(views, member.name);
  const inCluster = [...views].filter(([name, { nodes }]) => name !== member.name && nodes.length > 1);
  if (inCluster.length === 0)
    throw new Refused(
      "a member joins a cluster that runs",
      "no other member is in one",
      "run `pulumi up` again: it plans from what it then sees",
    );
  // Both ways: one that lost power right after it was met may have written nobody down, and hears none of those that
  // know it.
  const strangers = inCluster.filter(([, other]) => !knows(other, own) || !knows(own, other)).map(([name]) => name);
  // One that has forgotten it lets nobody else tell it again for a minute; of one that is new the others hear.
  const isNew = strangers.length === inCluster.length;
  for (const name of isNew ? strangers.slice(0, 1) : strangers)
    await tell(await cluster.guest(name), cluster.authority, [
      ["CLUSTER", "MEET", addressOf(cluster, member.name), port],
    ]);
  const all = [...inCluster.map(([name]) => name), member.name];
  return waitForAgreement(cluster, all, guest, "in");
}

const knows = ({ nodes }: Said, { id }: Said): boolean => nodes.some((node) => node.id === id && isKnown(node));

/** The primary that a member is to follow: the one that owns the slots of its shard, or is to own them. */
function primaryFor(name: string, views: Views): Node | undefined {
  const primaries = othersOfShard([...views.keys()], name)
    .map((other) => selfOf(views.get(other)!.nodes))
    .filter(({ of }) => of === undefined);
  return primaries.find(({ slots }) => slots !== "") ?? primaries[0];
}

/**
 * Starts a member anew that hung, as the primary of its shard, until another took over in the middle of a move. Redis
 * lets no server that has keys follow another. One that has thrown its keys away (7.0 does) it lets follow, and gives it
 * only what was written since the takeover: all others would be missing.
 */
async function startWithoutData(cluster: Redis, member: Member, step: Planned<Action>): Promise<void> {
  const guest = await cluster.guest(member.name);
  await refuseWithoutRoom(guest);
  guest.log(
    "another took over from it, and owns its slots: what it had before is kept aside on its volume, and it gets all data anew",
  );
  await stopSafely({ cluster, guest, step }, "copy");
  await clean(cluster, member, { do: "clean", on: [member.name] });
  await start(cluster, member, { do: "start", on: [member.name] });
}

async function refuseWithoutRoom(guest: Guest): Promise<void> {
  const answer = await guest.probe(sh`du -sm ${dataPath} | cut -f 1; df -m --output=avail ${mountPoint} | tail -n 1`);
  const [used = 0, free = 0] = answer.split("\n").map(Number);
  if (used > free)
    throw new Refused(
      "a member gets all data anew only beside what it had before",
      `on ${guest.name} that takes ${used} MiB, and ${free} MiB are free`,
      "give its volume room with a larger `volume.size`, and run `pulumi up` again",
    );
}
