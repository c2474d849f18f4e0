import { majorOf, versionOn } from "../../../guest/packages";
import { isDown } from "../../../guest/unit";
import { allMemberNames } from "../../../member/runContext";
import { isOlder } from "../../../planning/versions";
import { answerOf, viewsOf } from "../cluster/answering";
import { tell, type Redis } from "../cluster/client";
import { vendorOf } from "../settings/configuration";
import { waitUntilItFollows, waitUntilItHasAll } from "./following";
import { unitState } from "../observe";
import type { ActionHandler } from "../actions/prepare";
import { othersOfShard } from "../shards";
import { takeOverSafely } from "./succession";

/** Hands over a shard to a replica that has all, without a write lost: its primary holds writes for as long. */
export const promote: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const others = othersOfShard(allMemberNames(cluster), member.name);
  const older = await olderThan(cluster, member.name, others);
  await takeOverSafely(cluster, guest, async () => {
    for (const name of older) if (await runs(cluster, name)) await forbidTakeover(cluster, name);
  });
  const { id } = answerOf(await viewsOf(cluster, [member.name]), member.name);
  for (const name of others) {
    if (!(await runs(cluster, name))) continue;
    const wait = older.includes(name) ? waitUntilItFollows : waitUntilItHasAll;
    await wait(cluster, await cluster.guest(name), id);
  }
};

const runs = async (cluster: Redis, name: string): Promise<boolean> =>
  !isDown(await unitState(await cluster.guest(name), cluster));

/** Those of `others` that have an older major version installed than a member has. */
async function olderThan(cluster: Redis, member: string, others: string[]): Promise<string[]> {
  const { server } = vendorOf(cluster.spec.options);
  const versionOf = async (name: string) => majorOf(await versionOn(await cluster.guest(name), server));
  const own = await versionOf(member);
  const versions = await Promise.all(others.map(versionOf));
  if (own === undefined) return [];
  return others.filter((_, index) => versions[index] !== undefined && isOlder(versions[index], own));
}

/**
 * Has an older replica never take over again. Until its own server is made anew it follows the newer one, and what it
 * then misses that one cannot give it whole. Not before the newer one is ready: if the primary failed meanwhile, an
 * older one may be all that has its data.
 */
async function forbidTakeover(cluster: Redis, name: string): Promise<void> {
  await tell(await cluster.guest(name), cluster.authority, [["CONFIG", "SET", "cluster-replica-no-failover", "yes"]]);
}
