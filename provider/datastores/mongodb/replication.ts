import type { Guest } from "../../guest/guest";
import { allMemberNames } from "../../member/runContext";
import type { MongoDb } from "./configuration";
import { groupOf } from "./roles";
import { ask, type Command, type Reply } from "./shell";
import type { View } from "./status";

/** One member's entry in a replica set configuration. */
export interface Entry {
  _id: number;
  host: string;
  votes: number;
  priority: number;
}

export interface Config {
  version: number;
  term?: number;
  members: Entry[];
  settings?: { replicaSetId?: { $oid: string } };
}

/** The position of a write in the oplog. */
export interface Optime {
  t: number;
  ts: { $timestamp: { t: number; i: number } };
}

/** The reply to `replSetGetStatus`. A member's `name` is its `address:port`. */
export interface ReplSetStatus extends Reply {
  myState?: number;
  optimes?: { appliedOpTime: Optime };
  members?: { name: string; health: number; state: number; stateStr: string; optime?: Optime }[];
}

/**
 * The reply to `replSetGetConfig`. Only a primary reports `commitmentStatus`: whether a majority has this configuration
 * and all earlier writes.
 */
export interface Configured extends Reply {
  config?: Config;
  commitmentStatus?: boolean;
}

/** A server's replication state, as it reports it. `state` is undefined if the server does not respond. */
export interface Told {
  state?: View["state"];
  status: ReplSetStatus;
  config?: Config;
  /** Set if the run has lost its SSH connection to the member. */
  isCutOff?: true;
}

export const aboutSet: Command[] = [{ replSetGetStatus: 1 }, { replSetGetConfig: 1 }];

/** MongoDB's numeric codes for the states of a replica set member. */
export const states = { startup: 0, primary: 1, secondary: 2, initialSync: 5, removed: 10 };

export const toldBy = (status: ReplSetStatus, { config }: Configured): Told => ({
  state: parseMemberState(status),
  status,
  config,
});

function parseMemberState({ ok, codeName, myState }: ReplSetStatus): Told["state"] {
  if (codeName === "NotYetInitialized") return "new";
  if (codeName === "InvalidReplicaSetConfig" || myState === states.removed) return "removed";
  if (ok !== 1) return undefined;
  if (myState === states.primary) return "primary";
  return myState === states.secondary ? "secondary" : "syncing";
}

/** Queries a member's replica set status and configuration. */
export const toldOn = async (guest: Guest): Promise<Told> =>
  toldBy(...(await ask<[ReplSetStatus, Configured]>(guest, ...aboutSet)));

/** Returns whether a member has a full copy of the data, which means that it is a primary or a secondary. */
export const hasAllData = ({ state }: Told): boolean => state === "primary" || state === "secondary";

/** Returns the host that a member considers its primary. */
export const primaryHostIn = ({ status }: Told): string | undefined =>
  status.members?.find(({ state }) => state === states.primary)?.name;

/** Returns a member's last applied optime: the term, the time in seconds, and the write's ordinal in that second. */
export function optimeIn({ status }: Told): View["optime"] {
  const applied = status.optimes?.appliedOpTime;
  return applied && [applied.t, applied.ts.$timestamp.t, applied.ts.$timestamp.i];
}

/** The maximum lag of a healthy secondary, in seconds. An idle primary writes only once every ten seconds. */
export const mostLag = 15;

/** Returns the number of seconds by which a synced member lags behind its primary. */
export const lagOf = (replication: Told, primary: Told): number => optimeIn(primary)![1] - optimeIn(replication)![1];

/** Returns a secondary's lag in seconds, based on the last primary optime that the secondary itself has received. */
export function ownLagIn(replication: Told): number | undefined {
  const primary = replication.status.members?.find(({ state }) => state === states.primary)?.optime;
  const [, second] = optimeIn(replication) ?? [];
  if (replication.state !== "secondary" || !primary || second === undefined) return undefined;
  return Math.max(0, primary.ts.$timestamp.t - second);
}

/** Returns the names of all members in this member's replica set, including itself and any leaving members. */
export const setOf = (cluster: MongoDb, member: string): string[] =>
  allMemberNames(cluster).filter((name) => groupOf(name) === groupOf(member));
