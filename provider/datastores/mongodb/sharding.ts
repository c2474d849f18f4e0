import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { once } from "../../member/runContext";
import { seedListOf } from "./configuration";
import { gate, routerOf, stillSeconds } from "./gates";
import { markAsMember } from "./join";
import type { ActionHandler } from "./prepare";
import { ask, attempt, find, majority, succeeded, tell, type Command, type Found, type Reply } from "./shell";
import { pauseNote, shardsIn, type ShardEntry } from "./catalog";
import type { Sharding } from "./status";

/** Returns the cluster's shards, as a router reports them. */
export async function shardsOn(router: Guest): Promise<Sharding["shards"]> {
  const command = find("config.shards");
  const [found] = await ask<[Found<ShardEntry>]>(router, { ...command, readConcern: { level: "majority" } });
  return shardsIn(succeeded(router, command, found));
}

/** Adds a shard to the cluster, or cancels its removal. */
export const add: ActionHandler = once(async (cluster, members, { argument: shard = "" }) => {
  await gate(cluster, members[0]!.name);
  const router = await routerOf(cluster);
  await setMajorityDefaults(router);
  const state = (await shardsOn(router))[shard];
  // Before 8.3, MongoDB has no command that cancels a shard removal.
  const cancelDraining = { q: { _id: shard }, u: { $unset: { draining: "" } } };
  if (state === "drains")
    await tell(router, { update: "shards", $db: "config", updates: [cancelDraining], ...majority });
  if (state === undefined) await tell(router, { addShard: seedListOf(members), name: shard });
  for (const member of members) await markAsMember(cluster, member);
});

/** Sets the default read and write concerns to majority, unless a user has already set a default write concern. */
async function setMajorityDefaults(router: Guest): Promise<void> {
  const query = { getDefaultRWConcern: 1 };
  const [current] = await ask<[Reply & { defaultWriteConcernSource?: string }]>(router, query);
  if (succeeded(router, query, current).defaultWriteConcernSource !== "implicit") return;
  const concerns = { defaultReadConcern: { level: "majority" }, defaultWriteConcern: { w: "majority" } };
  await tell(router, { setDefaultRWConcern: 1, ...concerns, ...majority });
}

/** The error codes which mean that a long command is still running on the server. */
const inProgressCodes = ["MaxTimeMSExpired", "ConflictingOperationInProgress", "LockBusy"];

/** Starts or resumes a long command on a router. Returns true if it has finished, or else a progress message. */
export async function goOnWith(router: Guest, command: Command): Promise<true | string> {
  const reply = await attempt(router, { ...command, maxTimeMS: 60_000 });
  if (inProgressCodes.includes(reply.codeName ?? "")) return `${Object.entries(command)[0]!.join(" ")} is in progress`;
  succeeded(router, command, reply);
  return true;
}

const runToCompletion = (router: Guest, goal: string, command: Command): Promise<void> =>
  eventually(goal, { seconds: stillSeconds, every: 2000, log: router.log }, () => goOnWith(router, command));

/** Stops the balancer. The marker is written first, because later runs resume the balancer only if they find it. */
export const pause: ActionHandler = async (cluster, { name }) => {
  const router = await cluster.guest(name);
  const updates = [{ q: pauseNote.document, u: pauseNote.document, upsert: true }];
  await tell(router, { update: pauseNote.collection, updates, ...majority });
  await runToCompletion(router, "the balancer to finish its migrations", { balancerStop: 1 });
};

export const resume: ActionHandler = async (cluster, { name }) => {
  const router = await cluster.guest(name);
  await tell(router, { balancerStart: 1 });
  await tell(router, { delete: pauseNote.collection, deletes: [{ q: pauseNote.document, limit: 1 }], ...majority });
};

/** Raises the feature compatibility version. Afterwards, the previous major version cannot open the data. */
export const commit: ActionHandler = async (cluster, { name }, { argument: version }) =>
  runToCompletion(await cluster.guest(name), `the feature compatibility version to become ${version}`, {
    setFeatureCompatibilityVersion: version,
    confirm: true,
  });
