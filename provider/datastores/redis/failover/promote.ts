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

/**
 * Promotes a synced replica to primary. No write is lost, because the old primary pauses writes during the switchover.
 */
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

/** Returns the members in `others` whose installed major version is older than that of `member`. */
async function olderThan(cluster: Redis, member: string, others: string[]): Promise<string[]> {
  const { server } = vendorOf(cluster.spec.options);
  const versionOf = async (name: string) => majorOf(await versionOn(await cluster.guest(name), server));
  const own = await versionOf(member);
  const versions = await Promise.all(others.map(versionOf));
  if (own === undefined) return [];
  return others.filter((_, index) => versions[index] !== undefined && isOlder(versions[index], own));
}

/**
 * Prevents a replica with an older version from being promoted. Until it is rebuilt it replicates the newer primary,
 * whose full sync it cannot read. Call this only once the newer replica is ready: if the primary failed before that, an
 * older replica might have the only copy of the data.
 */
async function forbidTakeover(cluster: Redis, name: string): Promise<void> {
  await tell(await cluster.guest(name), cluster.authority, [["CONFIG", "SET", "cluster-replica-no-failover", "yes"]]);
}
