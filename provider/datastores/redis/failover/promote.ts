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
  const peers = othersOfShard(allMemberNames(cluster), member.name);
  const older = await findOlderMembers(cluster, member.name, peers);
  await takeOverSafely(cluster, guest, async () => {
    for (const name of older) if (await isRunning(cluster, name)) await disableFailover(cluster, name);
  });
  const { id } = answerOf(await viewsOf(cluster, [member.name]), member.name);
  for (const name of peers) {
    if (!(await isRunning(cluster, name))) continue;
    const wait = older.includes(name) ? waitUntilItFollows : waitUntilItHasAll;
    await wait(cluster, await cluster.guest(name), id);
  }
};

const isRunning = async (cluster: Redis, name: string): Promise<boolean> =>
  !isDown(await unitState(await cluster.guest(name), cluster));

/** Returns the members in `others` whose installed major version is older than that of `member`. */
async function findOlderMembers(cluster: Redis, member: string, peers: string[]): Promise<string[]> {
  const { server } = vendorOf(cluster.spec.options);
  const installedVersionOf = async (name: string) => majorOf(await versionOn(await cluster.guest(name), server));
  const memberVersion = await installedVersionOf(member);
  const versions = await Promise.all(peers.map(installedVersionOf));
  if (memberVersion === undefined) return [];
  return peers.filter((_, index) => versions[index] !== undefined && isOlder(versions[index], memberVersion));
}

/**
 * Prevents a replica with an older version from being promoted. Until it is rebuilt it replicates the newer primary,
 * whose full sync it cannot read. Call this only once the newer replica is ready: if the primary failed before that, an
 * older replica might have the only copy of the data.
 */
async function disableFailover(cluster: Redis, name: string): Promise<void> {
  await tell(await cluster.guest(name), cluster.authority, [["CONFIG", "SET", "cluster-replica-no-failover", "yes"]]);
}
