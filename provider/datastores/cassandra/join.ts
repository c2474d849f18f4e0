import { waitUntil } from "../../waiting";
import { openClosedPort } from "../../guest/closedPort";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { isUnitConfirmedStopped, readUnitState } from "../../guest/unit";
import { allMemberNames } from "../../member/runContext";
import { refuseIfVersionDiffersFromCluster } from "../../member/versions";
import { dataPath, serverPackage } from "./configuration";
import { waitForHealthyRing, throwIfServerExited, findServingMembers } from "./gates";
import { readRing } from "./nodetool";
import { cleanupNeededFlagFile } from "./observe";
import { writeAndApplySettings, type ActionHandler } from "./prepare";
import { forgetRepairedRanges } from "./repair";
import { markMemberAsJoined, startServer, drainAndStop } from "./start";
import { createProgressMeter } from "./progress";
import { readOperationMode, stallTimeoutSeconds } from "./streams";
import { systemdUnitName } from "./unit";
import { runFullRepair, runCleanup } from "./nodetoolJobs";

/**
 * The JVM option that makes a joining server stream all its token ranges again, discarding any earlier attempt to join.
 * Without this option, Cassandra refuses a second attempt.
 *
 * Resuming the earlier attempt would be unsafe: the ranges that it streamed have missed every write since then.
 * Cassandra disables `nodetool bootstrap resume` for the same reason (CASSANDRA-17679).
 */
const resetBootstrapOption = "-Dcassandra.reset_bootstrap_progress=true";

/**
 * Returns the JVM options for allocating a new member's tokens. Only a ring with exactly two racks needs any.
 *
 * The allocator needs either one rack, or at least as many racks as replicas. It is configured for three replicas, so
 * with two racks these options lower that number to two.
 */
async function tokenAllocationOptions(peer: Guest): Promise<string[]> {
  const racks = new Set(Object.values((await readRing(peer)) ?? {}).map(({ rack }) => rack));
  if (racks.size !== 2) return [];
  return [
    "-Dcassandra.config.allow_system_properties=true",
    "-Dcassandra.settings.allocate_tokens_for_local_replication_factor=2",
  ];
}

/**
 * Adds a member to the ring and waits until it has received its data. All other members must be up, because they stream
 * that data. A member that lost its data takes over its previous tokens.
 */
export const joinRing: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const others = (await findServingMembers(cluster)).filter((name) => name !== member.name);
  const isLost = step.argument === "lost";
  // If an earlier run started this join, its streams are still running. `waitForJoinStreams` waits for them below.
  const idle = isUnitConfirmedStopped(await readUnitState(guest, systemdUnitName));
  const peer = await cluster.guest(others[0]!);
  // Several members of one rack may be lost. Each stays down until its own turn.
  const awaitingRestore = isLost
    ? allMemberNames(cluster).filter((name) => ![...others, member.name].includes(name))
    : [];
  await waitForHealthyRing(cluster, others, peer, { except: [member.name, ...awaitingRestore], idle });
  await refuseIfVersionDiffersFromCluster(cluster, member, serverPackage);
  if (!isLost) for (const name of others) await (await cluster.guest(name)).run(sh`touch ${cleanupNeededFlagFile}`);
  if ((await readOperationMode(guest)) === "JOINING_FAILED") await drainAndStop(guest);
  if (isUnitConfirmedStopped(await readUnitState(guest, systemdUnitName))) {
    await waitUntilEarlierAttemptIsForgotten(guest);
    await writeAndApplySettings(cluster, member);
    const placementOptions = isLost
      ? [`-Dcassandra.replace_address_first_boot=${member.address}`]
      : await tokenAllocationOptions(peer);
    await startServer(guest, [resetBootstrapOption, ...placementOptions].join(" "));
  }
  await waitForJoinStreams(guest);
  await waitForHealthyRing(cluster, [...others, member.name], guest, { except: awaitingRestore });
  // A replacement member misses the writes made while it streams, so it needs a repair. A new member may hold data from
  // an earlier attempt with different tokens, so it needs a cleanup.
  await (isLost ? runFullRepair(guest) : runCleanup(guest));
  if (isLost) for (const name of others) await forgetRepairedRanges(await cluster.guest(name), member.name);
  // An interrupted bootstrap on this member may have closed the port.
  await openClosedPort(guest);
  await markMemberAsJoined(cluster, member);
};

/**
 * The other members drop a joining member from gossip after 30 seconds of silence, and then ignore it for 60 seconds
 * (`Gossiper.QUARANTINE_DELAY`). A few more seconds allow for their periodic checks.
 */
const quarantineSeconds = 100;

/**
 * Waits until the other members no longer ignore a member whose earlier attempt to join has ended. While they do, the
 * member can still stream its data, but they do not send it new writes. Those writes would be lost.
 */
async function waitUntilEarlierAttemptIsForgotten(guest: Guest): Promise<void> {
  // The time of the stop is 0 if the server has not run since the boot.
  const printSecondsSinceStop = sh`[ -n "$(ls -A ${dataPath}/data 2>/dev/null)" ] || { echo ${quarantineSeconds}; exit; }
stopped=$(systemctl show -P InactiveEnterTimestampMonotonic ${systemdUnitName})
python3 -c 'import sys, time; print(int(time.monotonic() - int(sys.argv[1]) / 1e6))' "$stopped"`;
  await waitUntil(
    `the other members to forget the last attempt of ${guest.name} to join`,
    { seconds: 2 * quarantineSeconds, log: guest.log },
    async () => {
      const remaining = quarantineSeconds - Number(await guest.probe(printSecondsSinceStop));
      return remaining <= 0 || `${remaining} s remain`;
    },
  );
}

/**
 * Waits until a joining server has received all its data. The wait times out only if streaming stalls. Throws if a
 * stream fails, because the server then keeps running without the data.
 */
const waitForJoinStreams = (guest: Guest): Promise<void> =>
  waitUntil(
    `${guest.name} to receive its data`,
    { seconds: stallTimeoutSeconds, every: 2000, log: guest.log, progress: createProgressMeter(guest) },
    async () => {
      await throwIfServerExited(guest);
      if ((await readUnitState(guest, systemdUnitName)) === "active") return true;
      const mode = await readOperationMode(guest);
      if (mode !== "JOINING_FAILED") return `its mode is ${mode || "STARTING"}`;
      throw new Error(
        `${guest.name} could not join, because a stream failed. Run \`pulumi up\` again to restart the streaming. For details, see \`sudo journalctl -u ${systemdUnitName}\` on that member`,
      );
    },
  );
