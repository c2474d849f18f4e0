import { CommandFailed, TimedOut } from "../../../errors";
import { waitUntil } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { measureVolumeIo } from "../../../guest/traffic";
import { allMemberNames } from "../../../member/runContext";
import { memoizePerStep } from "../../../member/stepCoordination";
import { memberNamesOf } from "../../../planning/spec";
import { pollServer, noProgressTimeoutSeconds, createProgressMeter, type ServerViews } from "../cluster/polling";
import { runWriteCommands, queryServer, type RedisContext, type ServerView } from "../cluster/client";
import { vendorPackagesAndUser } from "../settings/configuration";
import { createReplicaSyncCheck } from "./replication";
import { waitUntilVotersKnowReplica } from "./voters";
import { waitForRunningSlotMove } from "../slots/move";
import { findSelfNode } from "../cluster/nodes";
import {
  refuseIfPrimaryAndReplicaStop,
  refuseIfPrimaryIsUnresponsive,
  refuseToRemoveMemberWithData,
  refuseToRestartPrimary,
  type MemberStopContext,
} from "../actions/stopChecks";
import { takeSnapshot, saveToDisk, waitUntilPersisted, createDataSavedCheck } from "../persistence/saving";
import { shardOf } from "../status";

/** The maximum number of `CLUSTER FAILOVER` attempts. */
const maxFailoverAttempts = 5;

/**
 * The reason why a member stops.
 *
 * - `restart`: it comes back shortly, possibly on another host.
 * - `hold`: the whole cluster stops until `pulumi up` starts it again.
 * - `leave`: it is removed permanently.
 * - `copy`: it comes back empty and receives a full sync.
 */
type StopReason = "restart" | "hold" | "leave" | "copy";

/** The checks and waits that must pass before a member stops. Each `StopReason` has its own set. */
interface StopConditions {
  /** A check that runs once per step, not once per member. It runs before any of the step's members is changed. */
  together: (stop: MemberStopContext) => Promise<void>;
  /** Waits until the data that the member holds in memory are on disk, on this member or on others. */
  save: (stop: MemberStopContext) => Promise<void>;
  /** Refuses if clients still depend on this member. Returns the server replies that it used, which may be none. */
  refuseIfNeeded: (stop: MemberStopContext) => Promise<ServerViews>;
  /** The server's behaviour if it cannot save its data at shutdown. */
  unsaved: "keep running" | "stop anyway";
}

const noop = async (): Promise<void> => undefined;
const noViews = async (): Promise<ServerViews> => new Map();

const conditions: Record<StopReason, StopConditions> = {
  restart: {
    together: noop,
    save: waitForShardToSave,
    refuseIfNeeded: refuseToRestartPrimary,
    unsaved: "keep running",
  },
  // The whole cluster is stopping, so clients need none of its members. `together` ensures that replicas stop before
  // their primary.
  hold: {
    together: refuseIfPrimaryAndReplicaStop,
    save: waitForShardToSave,
    refuseIfNeeded: noViews,
    unsaved: "keep running",
  },
  // The member's slots have moved to other shards, so the remaining members have its data. Other members that are being
  // removed own no slots either. A slot migration from an earlier run could still send this member keys, so that
  // migration must end first.
  leave: {
    together: ({ cluster }) => waitForRunningSlotMove(cluster),
    save: ({ cluster, guest }) => saveToDisk(cluster, memberNamesOf(cluster.spec), guest),
    refuseIfNeeded: refuseToRemoveMemberWithData,
    unsaved: "stop anyway",
  },
  // Another member has taken over its slots. Its own data are moved aside on its volume.
  copy: { together: noop, save: noop, refuseIfNeeded: noViews, unsaved: "stop anyway" },
};

/**
 * Stops a member's Redis server without losing an acknowledged write. Steps must not stop a server in any other way.
 *
 * `reason` selects the checks and waits from `conditions`. The caller may pass two callbacks:
 *
 * - `prepare` runs before the wait for the data to be saved.
 * - `mark` runs just before the shutdown, and keeps the server from starting again by itself.
 */
export async function stopServerSafely(
  stop: MemberStopContext,
  reason: StopReason,
  { prepare = noop, mark = noop }: { prepare?: () => Promise<void>; mark?: () => Promise<void> } = {},
): Promise<ServerViews> {
  const { together, save, refuseIfNeeded, unsaved } = conditions[reason];
  // The stop must not interrupt a slot migration, or stop a primary in parallel with its replica.
  await memoizePerStep(stop.step, "check stop preconditions", () => together(stop));
  await prepare();
  // Wait until the member's data are on disk. If the member is being removed, wait for the remaining members instead.
  await save(stop);
  // A primary that restarts must have handed over to a replica, if it has one. A member that is being removed must own
  // no slots, and must not have the only copy of any key.
  const views = await refuseIfNeeded(stop);
  // If the member's primary has crashed, its newest writes survive only if this member takes over.
  await refuseIfPrimaryIsUnresponsive(stop);
  // Mark only after all checks have passed. If the stop is refused, the server must still restart after a crash.
  await mark();
  // A server that cannot save its data keeps running, unless other members have those data.
  await shutDown(stop, unsaved);
  return views;
}

/**
 * Before a member stops, waits until every member of its shard has its data on disk.
 *
 * - The stopping member must finish saving. Redis refuses to exit during the first AOF rewrite after a full sync, and
 *   systemd would eventually kill it.
 * - The other members must finish saving. One of them will serve the shard alone, and could crash.
 *
 * In the `snapshots` persistence mode there is no wait, because the server writes a snapshot as it stops.
 */
async function waitForShardToSave({ cluster, guest }: MemberStopContext): Promise<void> {
  if (cluster.spec.options.persistence === "snapshots") return;
  const members = allMemberNames(cluster).filter((name) => shardOf(name) === shardOf(guest.name));
  await waitUntilPersisted(cluster, members, guest);
}

/**
 * Saves a server's data and stops it. Sends SHUTDOWN before `systemctl stop`, because SHUTDOWN reports a failed save
 * and leaves the server running. `systemctl stop` would hide the failure and eventually kill the server.
 */
async function shutDown({ cluster, guest }: MemberStopContext, unsaved: StopConditions["unsaved"]): Promise<void> {
  const { authority, spec } = cluster;
  const { server } = vendorPackagesAndUser(spec.options);
  // In `snapshots` mode, ask for SAVE. A server without a `save` setting writes no snapshot by default.
  const modifiers = [spec.options.persistence === "snapshots" ? "SAVE" : "", unsaved === "stop anyway" ? "FORCE" : ""];
  if ((await queryServer(guest, authority)).said)
    await runWriteCommands(guest, authority, [["SHUTDOWN", ...modifiers.filter(Boolean)]]).catch((error) => {
      const output = error instanceof CommandFailed ? error.stderr : "";
      // A server does not respond during a long save. It confirms the shutdown by closing the connection.
      if (output.includes("timed out")) return waitUntilSaved(cluster, guest, server);
      if (!output.includes("ended the connection")) throw error;
    });
  await guest.run(sh`systemctl stop ${server}`);
}

/** Waits until a server that received SHUTDOWN has saved its data and exited. If it responds again, the save failed. */
const waitUntilSaved = ({ authority }: RedisContext, guest: Guest, server: string): Promise<void> =>
  waitUntil(
    `${guest.name} to save its data`,
    { seconds: noProgressTimeoutSeconds, log: guest.log, progress: () => measureVolumeIo(guest) },
    async () => {
      if ((await guest.probe(sh`systemctl is-active ${server} || true`)).trim() !== "active") return true;
      const { said: view, why } = await queryServer(guest, authority);
      if (view)
        throw new Error(
          `cannot stop ${guest.name}, because it failed to save its data. Check \`sudo journalctl -u ${server}\` on that member. If its disk is full, raise \`volume.size\`. Then run \`pulumi up\` again`,
        );
      return why;
    },
  );

/**
 * Promotes a replica once it is ready. Steps must not promote a replica in any other way. `prepare` is called just
 * before the failover.
 *
 * - The replica must be in sync. If it were disconnected, the primary would pause writes for a failover that fails.
 * - The replica must have its data on disk. As the new primary, it would lose unsaved data in a crash.
 * - The primaries must know that it is a replica, or they deny their votes.
 */
export async function promoteWhenReady(
  cluster: RedisContext,
  guest: Guest,
  prepare: () => Promise<void>,
): Promise<void> {
  await waitUntilVotersKnowReplica(cluster, guest);
  await waitUntilPromotable(cluster, guest);
  await prepare();
  await failOver(cluster, guest);
  // Check the disk again, because the replica may have done another full sync since the first check.
  if (cluster.spec.options.persistence !== "snapshots") await waitUntilPersisted(cluster, [guest.name], guest);
}

/** Waits until a replica is in sync with its current primary and has saved its data to disk. */
async function waitUntilPromotable(cluster: RedisContext, guest: Guest): Promise<void> {
  const checkSync = createReplicaSyncCheck(cluster, guest.name);
  const waitForSync = (descriptionSuffix: string, checkDisk: (view: ServerView) => true | Promise<true | string>) =>
    waitUntil(
      `${guest.name} to sync with its primary${descriptionSuffix}`,
      {
        seconds: noProgressTimeoutSeconds,
        steady: 2,
        log: guest.log,
        progress: createProgressMeter(cluster, guest.name),
      },
      () =>
        pollServer(cluster, guest, async (view) => {
          const isPrimary = findSelfNode(view.nodes).of === undefined;
          const link = isPrimary || (await checkSync(view));
          return link === true ? checkDisk(view) : link;
        }),
    );
  if (cluster.spec.options.persistence === "snapshots") {
    // Sync first. After a crash, a snapshot taken before the sync finished would be the only data left.
    await waitForSync("", () => true);
    await takeSnapshot(cluster, guest);
  }
  await waitForSync(" and save the data to disk", createDataSavedCheck(cluster, guest.name));
}

/**
 * Sends `CLUSTER FAILOVER` until the replica is the primary. Redis abandons an attempt after 5 s, so the command is
 * retried.
 */
async function failOver(cluster: RedisContext, guest: Guest): Promise<void> {
  for (let attempt = 1; !(await isPrimary(cluster, guest)); attempt++) {
    if (attempt > maxFailoverAttempts)
      throw new Error(
        `cannot promote ${guest.name}: ${maxFailoverAttempts} failover attempts timed out. Check \`sudo journalctl -u ${vendorPackagesAndUser(cluster.spec.options).server}\` on that member`,
      );
    await runWriteCommands(guest, cluster.authority, [["CLUSTER", "FAILOVER"]]);
    await waitUntil(`${guest.name} to become the primary`, { seconds: 10, every: 100 }, async () =>
      (await isPrimary(cluster, guest)) ? true : "it is still a replica",
    ).catch((error) => {
      if (!(error instanceof TimedOut)) throw error;
    });
  }
}

async function isPrimary({ authority }: RedisContext, guest: Guest): Promise<boolean> {
  const { said: view } = await queryServer(guest, authority);
  if (!view) return false;
  const { of, slots } = findSelfNode(view.nodes);
  return of === undefined && slots !== "";
}
