import { CommandFailed, TimedOut } from "../../../errors";
import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { traffic } from "../../../guest/traffic";
import { allMemberNames } from "../../../member/runContext";
import { once } from "../../../member/turns";
import { names } from "../../../planning/spec";
import { checkView, idleSeconds, progressOf, type Views } from "../cluster/answering";
import { tell, viewOf, type Redis, type Said } from "../cluster/client";
import { vendorOf } from "../settings/configuration";
import { watchLink } from "./following";
import { former } from "../slots/move";
import { selfOf } from "../cluster/nodes";
import { refuseIfFollowed, refuseIfHeir, refuseIfOwner, refuseIfPrimary, type Stop } from "../actions/refusals";
import { makeSnapshot, saveAll, waitForDisks, watchDisk } from "../persistence/saving";
import { shardOf } from "../status";

/** So often a replica is asked to take over. */
const mostTries = 5;

/**
 * Why a member stops: `restart`, it comes back in a moment, perhaps on another machine; `hold`, its whole cluster does
 * until a run starts it again; `leave`, for good; `copy`, it comes back without data and gets a copy of another's.
 */
type Reason = "restart" | "hold" | "leave" | "copy";

/** What has to be so before a member stops. Each reason answers all of it. */
interface Conditions {
  /** What is asked once for all members that stop side by side, before anything is done on one of them. */
  together: (stop: Stop) => Promise<void>;
  /** Waits until the data that the member would take with it lie on disks. */
  save: (stop: Stop) => Promise<void>;
  /** Refuses while clients need the member itself. Returns what the members said, as far as that was asked. */
  refuseIfNeeded: (stop: Stop) => Promise<Views>;
  /** What a server does that cannot save its data when it is told to end. */
  unsaved: "runs on" | "ends";
}

const nothing = async (): Promise<void> => undefined;
const nobodyAsked = async (): Promise<Views> => new Map();

const conditions: Record<Reason, Conditions> = {
  restart: { together: nothing, save: saveShard, refuseIfNeeded: refuseIfPrimary, unsaved: "runs on" },
  // Clients need nobody of a cluster that stops. That its replicas stop before a primary does is asked for all together.
  hold: { together: refuseIfFollowed, save: saveShard, refuseIfNeeded: nobodyAsked, unsaved: "runs on" },
  // Its slots went to other shards, and others that leave after it own nothing either: all who stay have its data. A
  // move that a run before this one began may still bring it keys.
  leave: {
    together: ({ cluster }) => former(cluster),
    save: ({ cluster, guest }) => saveAll(cluster, names(cluster.spec), guest),
    refuseIfNeeded: refuseIfOwner,
    unsaved: "ends",
  },
  // Another took over from it and owns its slots. What it has itself is kept aside on its volume.
  copy: { together: nothing, save: nothing, refuseIfNeeded: nobodyAsked, unsaved: "ends" },
};

/**
 * Stops a member's server, if no write that a client was told of can be lost by that. This is the only way in which a
 * step may stop one.
 *
 * After a crash a server has only what lay on its disk, and what its replicas have beyond that is served only if one of
 * them takes over. So, in this order:
 *
 * 1. Nothing is under way that the stop would cut, and of members that stop side by side none follows another.
 * 2. What the member has in memory lies on disks, its own or those of all who serve it from now on.
 * 3. Clients do not need the member itself: it is not the primary while another of its shard could be, and who leaves
 *    owns no slots and has no keys that others lack.
 * 4. Its primary answers. One that does not may have crashed, and then the member is the one that has to take over. Of a
 *    member that answers nobody others say whom it follows.
 * 5. Only now `mark` is called, which keeps the member from starting by itself: a replica that was refused its stop in 4
 *    has to come back after a crash of its own.
 * 6. The server saves what it has, and ends. One that cannot save runs on, unless others have its data.
 *
 * What 1 to 3 ask depends on why the member stops: see `conditions`. `prepare` is called between 1 and 2.
 */
export async function stopSafely(
  stop: Stop,
  reason: Reason,
  { prepare = nothing, mark = nothing }: { prepare?: () => Promise<void>; mark?: () => Promise<void> } = {},
): Promise<Views> {
  const { together, save, refuseIfNeeded, unsaved } = conditions[reason];
  await once(stop.step, "may they stop", () => together(stop));
  await prepare();
  await save(stop);
  const views = await refuseIfNeeded(stop);
  await refuseIfHeir(stop);
  await mark();
  await shutDown(stop, unsaved);
  return views;
}

/**
 * Waits until all of a member's shard have their data on their disks. The member itself, for while it writes them for
 * the first time after a full sync a server refuses to end, and systemd kills it in the end; the others, for one of them
 * serves alone meanwhile, and after a crash only what lies there. With `snapshots` a server writes one as it stops.
 */
async function saveShard({ cluster, guest }: Stop): Promise<void> {
  if (cluster.spec.options.persistence === "snapshots") return;
  const members = allMemberNames(cluster).filter((name) => shardOf(name) === shardOf(guest.name));
  await waitForDisks(cluster, members, guest);
}

/**
 * Ends a server with its data saved. It is asked itself: one that cannot save them says so and runs on, while told by
 * systemd alone it says nothing, and is killed in the end. With `snapshots` it is to write one first, which by itself it
 * does not without a setting `save`.
 */
async function shutDown({ cluster, guest }: Stop, unsaved: Conditions["unsaved"]): Promise<void> {
  const { authority, spec } = cluster;
  const { server } = vendorOf(spec.options);
  const how = [spec.options.persistence === "snapshots" ? "SAVE" : "", unsaved === "ends" ? "FORCE" : ""];
  if ((await viewOf(guest, authority)).said)
    await tell(guest, authority, [["SHUTDOWN", ...how.filter(Boolean)]]).catch((error) => {
      const why = error instanceof CommandFailed ? error.stderr : "";
      // While it saves much it answers nobody. That it ends it says by ending the connection.
      if (why.includes("timed out")) return waitUntilSaved(cluster, guest, server);
      if (!why.includes("ended the connection")) throw error;
    });
  await guest.run(sh`systemctl stop ${server}`);
}

/** Waits until a server that was told to end has saved its data. One that answers again could not. */
const waitUntilSaved = ({ authority }: Redis, guest: Guest, server: string): Promise<void> =>
  eventually(
    `${guest.name} to have saved its data`,
    { seconds: idleSeconds, log: guest.log, progress: () => traffic(guest) },
    async () => {
      if ((await guest.probe(sh`systemctl is-active ${server} || true`)).trim() !== "active") return true;
      const { said, why } = await viewOf(guest, authority);
      if (said)
        throw new Error(
          `${guest.name} could not save its data, and runs on: see \`sudo journalctl -u ${server}\` there, make room with a larger \`volume.size\`, and run \`pulumi up\` again`,
        );
      return why;
    },
  );

/**
 * Has a replica take over from its primary, once it may. This is the only way in which a step may have one take over.
 *
 * Before it does, it has a link to its primary, without which it would hold up that one's writes for nothing, and all
 * that it has lies on its disk: after a crash a primary serves what lies there. Between that look and its takeover it may
 * have lost its link, and got all data anew: so its disk is waited for once more. `prepare` is called once it is ready.
 */
export async function takeOverSafely(cluster: Redis, guest: Guest, prepare: () => Promise<void>): Promise<void> {
  await waitUntilReady(cluster, guest);
  await prepare();
  await failOver(cluster, guest);
  if (cluster.spec.options.persistence !== "snapshots") await waitForDisks(cluster, [guest.name], guest);
}

/** Waits until a replica could take over, whichever its primary is. */
async function waitUntilReady(cluster: Redis, guest: Guest): Promise<void> {
  const checkLink = watchLink(cluster, guest.name);
  const waitForLink = (what: string, checkDisk: (said: Said) => true | Promise<true | string>) =>
    eventually(
      `${guest.name} to follow its primary${what}`,
      { seconds: idleSeconds, steady: 2, log: guest.log, progress: progressOf(cluster, guest.name) },
      () =>
        checkView(cluster, guest, async (said) => {
          const isPrimary = selfOf(said.nodes).of === undefined;
          const link = isPrimary || (await checkLink(said));
          return link === true ? checkDisk(said) : link;
        }),
    );
  if (cluster.spec.options.persistence === "snapshots") {
    // One that was written before it had all would be all that is there after a crash.
    await waitForLink("", () => true);
    await makeSnapshot(cluster, guest);
  }
  await waitForLink(" and to have the data on its disk", watchDisk(cluster, guest.name));
}

/** Asks a replica to take over until it has. One that does not within 5 s has given up by itself: it is asked again. */
async function failOver(cluster: Redis, guest: Guest): Promise<void> {
  for (let tries = 1; !(await isPrimary(cluster, guest)); tries++) {
    if (tries > mostTries)
      throw new Error(
        `${guest.name} does not take over: see \`sudo journalctl -u ${vendorOf(cluster.spec.options).server}\` there`,
      );
    await tell(guest, cluster.authority, [["CLUSTER", "FAILOVER"]]);
    await eventually(`${guest.name} to take over`, { seconds: 10, every: 100 }, async () =>
      (await isPrimary(cluster, guest)) ? true : "it is a replica",
    ).catch((error) => {
      if (!(error instanceof TimedOut)) throw error;
    });
  }
}

async function isPrimary({ authority }: Redis, guest: Guest): Promise<boolean> {
  const { said } = await viewOf(guest, authority);
  if (!said) return false;
  const { of, slots } = selfOf(said.nodes);
  return of === undefined && slots !== "";
}
