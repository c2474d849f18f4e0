import { TimedOut } from "../../errors";
import { eventually } from "../../eventually";
import { letStart } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh, startedAtBoots } from "../../guest/shell";
import { traffic } from "../../guest/traffic";
import { stateOf } from "../../guest/unit";
import { hold as holdVolume, lookAtVolume, mark } from "../../guest/volume";
import { once } from "../../member/runContext";
import { refuseOtherThanOthers } from "../../member/versions";
import type { Member } from "../../planning/spec";
import { dataPath, heldFile, type MongoDb } from "./configuration";
import { gateSeconds, refuseFailed, stillSeconds, toldByAll, wordsOf } from "./gates";
import type { ActionHandler } from "./prepare";
import { hasAllData, optimeIn, primaryHostIn, states, toldOn } from "./replication";
import { groupOf, hasVolume } from "./roles";
import { softwareOf, unitOf } from "./vendor";

/** The time that a replica set gets to elect a primary when a majority of its voters is running. */
export const electionSeconds = 60;

/** Starts a member's server, enables it at boot, and waits until it listens. */
export async function startServer(cluster: MongoDb, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const { server, user, unit } = softwareOf(cluster.spec.options, member.name);
  await refuseOtherThanOthers(cluster, member, server);
  const createDataDirectory = sh`[ -d ${dataPath} ] || install -d -o ${user} -g ${user} -m 750 ${dataPath}`;
  await guest.run(
    [
      hasVolume(member.name) ? `${letStart}\n${createDataDirectory}` : sh`rm -f ${heldFile}`,
      startedAtBoots(unit),
      sh`systemctl reset-failed ${unit} 2>/dev/null || true`,
      sh`systemctl start --no-block ${unit}`,
    ].join("\n"),
  );
  const seconds = hasVolume(member.name) ? stillSeconds : gateSeconds;
  const waitOptions = { seconds, every: 1000, log: guest.log, progress: () => traffic(guest) };
  await eventually(`MongoDB on ${guest.name} to start`, waitOptions, async () => {
    await refuseFailed(guest);
    return (await stateOf(guest, unit)) === "active" || "it is replaying its journal or waiting for the config servers";
  });
}

/** Starts a member with its existing data. If its replica set elects no primary in time, the next plan handles that. */
export const start: ActionHandler = async (cluster, member) => {
  if (!hasVolume(member.name)) return startServer(cluster, member);
  const guest = await cluster.guest(member.name);
  const [{ hasHadData }] = await lookAtVolume(guest, cluster.spec.owner, member, ":");
  await mark(guest, cluster.spec.owner, member, { hasHadData, left: false });
  await startServer(cluster, member);
  await eventually(`${guest.name} to find its primary`, { seconds: electionSeconds, log: guest.log }, async () => {
    const replication = await toldOn(guest);
    const needsNoPrimary =
      replication.state === "new" ||
      replication.state === "removed" ||
      replication.status.myState === states.initialSync;
    return (
      needsNoPrimary ||
      (hasAllData(replication) && primaryHostIn(replication) !== undefined) ||
      wordsOf(guest.name, replication)
    );
  }).catch((error) => {
    if (!(error instanceof TimedOut)) throw error;
  });
};

/** Stops a server. MongoDB first spends 15 seconds in quiesce mode, directing clients to other members. */
export const stop = (guest: Guest): Promise<string> => guest.run(sh`systemctl stop ${unitOf(guest.name)}`);

/** Stops members and keeps them stopped. Each is marked before it stops, so that a reboot cannot start it again. */
export const hold: ActionHandler = once(async (cluster, members) => {
  const sets = new Set(members.filter(({ name }) => hasVolume(name)).map(({ name }) => groupOf(name)));
  const namesIn = (set: string) => members.map(({ name }) => name).filter((name) => groupOf(name) === set);
  await Promise.all([...sets].map((set) => waitForSecondaries(cluster, namesIn(set))));
  await Promise.all(
    members.map(async (member) => {
      const guest = await cluster.guest(member.name);
      await (hasVolume(member.name) ? holdVolume(guest, cluster.spec.owner, member) : guest.write(heldFile, ""));
      await stop(guest);
    }),
  );
});

/**
 * Waits until the secondaries have all of the primary's current writes, because any of them may become primary after
 * the next start.
 */
async function waitForSecondaries(cluster: MongoDb, set: string[]): Promise<void> {
  const primary = [...(await toldByAll(cluster, set)).values()].find(({ state }) => state === "primary");
  if (!primary) return;
  const [, second, write] = optimeIn(primary)!;
  const { log } = await cluster.guest(set[0]!);
  await eventually(`${set.join(", ")} to have the same writes`, { seconds: gateSeconds, log }, async () => {
    const behind = [...(await toldByAll(cluster, set))].filter(([, replication]) => {
      const [, memberSecond = 0, memberWrite = 0] = optimeIn(replication) ?? [];
      return replication.state === "secondary" && (memberSecond - second || memberWrite - write) < 0;
    });
    return behind.length === 0 || `writes are still missing on ${behind.map(([name]) => name).join(", ")}`;
  });
}
