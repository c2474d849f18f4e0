import { Refused } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { names } from "../../../planning/spec";
import { waitForAgreement } from "../cluster/agreement";
import { answerOf, gateSeconds, viewsOf, type Views } from "../cluster/answering";
import { addressOf, ask, tell, type Redis } from "../cluster/client";
import { port } from "../settings/configuration";
import { isKnown, selfOf } from "../cluster/nodes";
import type { ActionHandler } from "./prepare";
import { shardOf } from "../status";
import { common, evenly, joined, missing, read } from "../slots/slots";

/** The first member of a shard, which becomes its primary. */
interface Head {
  name: string;
  guest: Guest;
}

/** Forms a cluster from the first member of each shard, and divides the slots among them. */
export const bootstrap: ActionHandler = async (cluster) => {
  const members = names(cluster.spec);
  const first = members.filter((name) => members.find((other) => shardOf(other) === shardOf(name)) === name);
  const heads = await Promise.all(
    first.map(async (name): Promise<Head> => ({ name, guest: await cluster.guest(name) })),
  );
  const views = await viewsOf(cluster, first);
  await refuseKeys(cluster, heads, views);
  await giveEpochs(cluster, heads, views);
  await meet(cluster, heads);
  await dealSlots(cluster, heads);
  await waitForAgreement(cluster, first, heads[0]!.guest, "in");
};

async function refuseKeys({ authority }: Redis, heads: Head[], views: Views): Promise<void> {
  for (const { name, guest } of heads) {
    // Throws if the member did not respond.
    answerOf(views, name);
    const [keys] = await ask(guest, authority, [["DBSIZE"]]);
    if (keys !== 0)
      throw new Refused(
        "cannot bootstrap a cluster from a member that has keys",
        `${name} holds ${String(keys)} keys`,
        "delete the keys if they are not needed. Otherwise give the member another volume",
      );
  }
}

/** Gives each primary its own config epoch before they meet, because epochs must be unique. */
async function giveEpochs({ authority }: Redis, heads: Head[], views: Views): Promise<void> {
  for (const [index, { name, guest }] of heads.entries()) {
    const { nodes } = answerOf(views, name);
    if (nodes.length === 1 && selfOf(nodes).epoch === 0)
      await tell(guest, authority, [["CLUSTER", "SET-CONFIG-EPOCH", index + 1]]);
  }
}

/** Sends `CLUSTER MEET` from the first primary to the others, and waits until they all know each other. */
async function meet(cluster: Redis, heads: Head[]): Promise<void> {
  const [{ guest }, ...others] = heads as [Head, ...Head[]];
  const all = heads.map(({ name }) => name);
  await tell(
    guest,
    cluster.authority,
    others.map(({ name }) => ["CLUSTER", "MEET", addressOf(cluster, name), port]),
  );
  await eventually(`${all.join(", ")} to know each other`, { seconds: gateSeconds, log: guest.log }, async () => {
    const views = await viewsOf(cluster, all);
    const ids = [...views.values()].map(({ id }) => id);
    const knowsAll = (name: string) => {
      const known = views.get(name)?.nodes.filter(isKnown) ?? [];
      return ids.every((id) => known.some((node) => node.id === id));
    };
    const strangers = all.filter((name) => !knowsAll(name));
    return strangers.length === 0 || `some nodes are still unknown to ${strangers.join(", ")}`;
  });
}

/** Assigns each primary its share of the slots. Skips slots that an interrupted run has already assigned. */
async function dealSlots(cluster: Redis, heads: Head[]): Promise<void> {
  const views = await viewsOf(
    cluster,
    heads.map(({ name }) => name),
  );
  const free = missing(joined(...[...views.values()].map(({ nodes }) => read(selfOf(nodes).slots))));
  const shares = evenly(heads.length);
  for (const [index, { guest }] of heads.entries()) {
    const ends = common(shares[index]!, free).flat();
    if (ends.length > 0) await tell(guest, cluster.authority, [["CLUSTER", "ADDSLOTSRANGE", ...ends]]);
  }
}
