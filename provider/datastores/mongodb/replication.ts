import type { Guest } from "../../guest/guest";
import { allMemberNames } from "../../member/runContext";
import type { MongoDb } from "./configuration";
import { groupOf } from "./roles";
import { ask, type Command, type Reply } from "./shell";
import type { View } from "./status";

/** A member in the configuration of its replica set. */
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

/** The place of a write in the oplog. */
export interface Optime {
  t: number;
  ts: { $timestamp: { t: number; i: number } };
}

/** The reply to `replSetGetStatus`. A member's `name` is its host. */
export interface ReplSetStatus extends Reply {
  myState?: number;
  optimes?: { appliedOpTime: Optime };
  members?: { name: string; health: number; state: number; stateStr: string; optime?: Optime }[];
}

/** The reply to `replSetGetConfig`. Only a primary tells whether most members have it, and all writes before it. */
export interface Configured extends Reply {
  config?: Config;
  commitmentStatus?: boolean;
}

/** What a server says of its replica set. `state` is undefined if it does not answer. */
export interface Told {
  state?: View["state"];
  status: ReplSetStatus;
  config?: Config;
  /** The run has lost its connection to the guest. */
  isCutOff?: true;
}

export const aboutSet: Command[] = [{ replSetGetStatus: 1 }, { replSetGetConfig: 1 }];

/** MongoDB's numbers for the states of a member. */
export const states = { startup: 0, primary: 1, secondary: 2, initialSync: 5, removed: 10 };

export const toldBy = (status: ReplSetStatus, { config }: Configured): Told => ({
  state: stateIn(status),
  status,
  config,
});

function stateIn({ ok, codeName, myState }: ReplSetStatus): Told["state"] {
  if (codeName === "NotYetInitialized") return "new";
  if (codeName === "InvalidReplicaSetConfig" || myState === states.removed) return "removed";
  if (ok !== 1) return undefined;
  if (myState === states.primary) return "primary";
  return myState === states.secondary ? "secondary" : "syncing";
}

/** What a member says of its replica set. */
export const toldOn = async (guest: Guest): Promise<Told> =>
  toldBy(...(await ask<[ReplSetStatus, Configured]>(guest, ...aboutSet)));

/** Whether a member has all data. */
export const hasAllData = ({ state }: Told): boolean => state === "primary" || state === "secondary";

/** The host that a member takes for its primary. */
export const primaryHostIn = ({ status }: Told): string | undefined =>
  status.members?.find(({ state }) => state === states.primary)?.name;

/** How far a member's data are: the term, the second, and the number of the last write in that second. */
export function optimeIn({ status }: Told): View["optime"] {
  const applied = status.optimes?.appliedOpTime;
  return applied && [applied.t, applied.ts.$timestamp.t, applied.ts.$timestamp.i];
}

/** Seconds by which a secondary may be behind. An idle primary writes once in ten seconds. */
export const mostLag = 15;

/** Seconds by which a member with all data is behind its primary. */
export const lagOf = (told: Told, primary: Told): number => optimeIn(primary)![1] - optimeIn(told)![1];

/** Seconds by which a secondary is behind its primary, as it last heard of that. */
export function ownLagIn(told: Told): number | undefined {
  const primary = told.status.members?.find(({ state }) => state === states.primary)?.optime;
  const [, second] = optimeIn(told) ?? [];
  if (told.state !== "secondary" || !primary || second === undefined) return undefined;
  return Math.max(0, primary.ts.$timestamp.t - second);
}

/** The members of the same replica set as this one, itself and those that leave among them. */
export const setOf = (cluster: MongoDb, member: string): string[] =>
  allMemberNames(cluster).filter((name) => groupOf(name) === groupOf(member));
