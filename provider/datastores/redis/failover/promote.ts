import { parseMajorVersion, readInstalledVersion } from "../../../guest/packages";
import { isUnitDown } from "../../../guest/unit";
import { allMemberNames } from "../../../member/runContext";
import { isOlderVersion } from "../../../planning/versions";
import { getServerViewOrThrow, queryServers } from "../cluster/polling";
import { runWriteCommands, type RedisContext } from "../cluster/client";
import { vendorPackagesAndUser } from "../settings/configuration";
import { waitUntilReplicaOf, waitUntilSynced } from "./replication";
import { readServerUnitState } from "../observe";
import type { ActionHandler } from "../actions/prepare";
import { shardPeers } from "../shards";
import { promoteWhenReady } from "./stopAndPromote";

/**
 * Promotes a synced replica to primary. No write is lost, because the old primary pauses writes during the switchover.
 */
export const promoteReplica: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const peers = shardPeers(allMemberNames(cluster), member.name);
  const older = await findOlderMembers(cluster, member.name, peers);
  await promoteWhenReady(cluster, guest, async () => {
    for (const name of older) if (await isRunning(cluster, name)) await disableFailover(cluster, name);
  });
  const { id } = getServerViewOrThrow(await queryServers(cluster, [member.name]), member.name);
  for (const name of peers) {
    if (!(await isRunning(cluster, name))) continue;
    const wait = older.includes(name) ? waitUntilReplicaOf : waitUntilSynced;
    await wait(cluster, await cluster.guest(name), id);
  }
};

const isRunning = async (cluster: RedisContext, name: string): Promise<boolean> =>
  !isUnitDown(await readServerUnitState(await cluster.guest(name), cluster));

/** Returns the members in `peers` that have an older major version installed than `member` has. */
async function findOlderMembers(cluster: RedisContext, member: string, peers: string[]): Promise<string[]> {
  const { server } = vendorPackagesAndUser(cluster.spec.options);
  const installedVersionOf = async (name: string) =>
    parseMajorVersion(await readInstalledVersion(await cluster.guest(name), server));
  const memberVersion = await installedVersionOf(member);
  const versions = await Promise.all(peers.map(installedVersionOf));
  if (memberVersion === undefined) return [];
  return peers.filter((_, index) => versions[index] !== undefined && isOlderVersion(versions[index], memberVersion));
}

/**
 * Sets `cluster-replica-no-failover` on a replica that still runs the older version during an upgrade. That replica
 * cannot read a full sync from an upgraded primary, so it must not take over.
 *
 * Call this only once the upgraded replica is ready for promotion. Until then the older replica must be able to take
 * over, because it may have the only copy of the data if the primary fails.
 */
async function disableFailover(cluster: RedisContext, name: string): Promise<void> {
  await runWriteCommands(await cluster.guest(name), cluster.authority, [
    ["CONFIG", "SET", "cluster-replica-no-failover", "yes"],
  ]);
}
