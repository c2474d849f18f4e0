import type { Guest } from "../../guest/guest";
import { allMemberNames } from "../../member/runContext";
import type { MongoDbContext } from "./configuration";
import { memberGroupNameOf } from "./roles";
import { runReadCommands, type Command, type CommandReply } from "./mongosh";
import type { ServerReportedState } from "./status";

/** One member's entry in a replica set configuration. */
export interface ReplicaSetConfigMember {
  _id: number;
  host: string;
  votes: number;
  priority: number;
}

export interface ReplicaSetConfig {
  version: number;
  term?: number;
  members: ReplicaSetConfigMember[];
  settings?: { replicaSetId?: { $oid: string } };
}

/** The position of a write in the oplog. */
export interface Optime {
  t: number;
  ts: { $timestamp: { t: number; i: number } };
}

/** The reply to `replSetGetStatus`. A member's `name` is its `address:port`. */
export interface ReplSetStatus extends CommandReply {
  myState?: number;
  /** Set if no other member's oplog reaches back to this member's last write. */
  tooStale?: boolean;
  /** The member that this one replicates from, or an empty string if it has none. */
  syncSourceHost?: string;
  initialSyncStatus?: { approxTotalBytesCopied?: number; appliedOps?: number };
  optimes?: { appliedOpTime: Optime };
  members?: { name: string; health: number; state: number; stateStr: string; optime?: Optime }[];
}

/**
 * The reply to `replSetGetConfig`. Only a primary reports `commitmentStatus`. It is true once a majority of the members
 * has this configuration and all earlier writes.
 */
export interface ReplSetConfigReply extends CommandReply {
  config?: ReplicaSetConfig;
  commitmentStatus?: boolean;
}

/** The replication state that a server reports about itself. `state` is undefined if the server does not respond. */
export interface ReplicationInfo {
  state?: ServerReportedState["state"];
  status: ReplSetStatus;
  config?: ReplicaSetConfig;
  /** Set if the query failed because the provider's SSH connection to the member dropped. */
  isCutOff?: true;
}

export const replSetStatusAndConfigCommands: Command[] = [{ replSetGetStatus: 1 }, { replSetGetConfig: 1 }];

/** MongoDB's numeric codes for the states of a replica set member. */
export const memberStateCodes = { startup: 0, primary: 1, secondary: 2, initialSync: 5, removed: 10 };

export const parseReplicationInfo = (status: ReplSetStatus, { config }: ReplSetConfigReply): ReplicationInfo => ({
  state: parseMemberState(status),
  status,
  config,
});

function parseMemberState({ ok, codeName, myState }: ReplSetStatus): ReplicationInfo["state"] {
  if (codeName === "NotYetInitialized") return "new";
  if (codeName === "InvalidReplicaSetConfig" || myState === memberStateCodes.removed) return "removed";
  if (ok !== 1) return undefined;
  if (myState === memberStateCodes.primary) return "primary";
  return myState === memberStateCodes.secondary ? "secondary" : "syncing";
}

/** Queries a member's replica set status and configuration. */
export const queryReplicationInfo = async (guest: Guest): Promise<ReplicationInfo> =>
  parseReplicationInfo(
    ...(await runReadCommands<[ReplSetStatus, ReplSetConfigReply]>(guest, ...replSetStatusAndConfigCommands)),
  );

/** Returns whether a member has a full copy of the data, which means that it is a primary or a secondary. */
export const isPrimaryOrSecondary = ({ state }: ReplicationInfo): boolean =>
  state === "primary" || state === "secondary";

/** Returns whether a member has fallen off the oplog, so that only a new initial sync can bring it back. */
export const isTooStale = ({ state, status }: ReplicationInfo): boolean =>
  state === "syncing" && status.tooStale === true;

/** Returns the host that a member considers its primary. */
export const reportedPrimaryHost = ({ status }: ReplicationInfo): string | undefined =>
  status.members?.find(({ state }) => state === memberStateCodes.primary)?.name;

/** Returns a member's last applied optime: the term, the time in seconds, and the write's ordinal in that second. */
export function lastAppliedOptime({ status }: ReplicationInfo): ServerReportedState["optime"] {
  const applied = status.optimes?.appliedOpTime;
  return applied && [applied.t, applied.ts.$timestamp.t, applied.ts.$timestamp.i];
}

/**
 * The maximum lag of a healthy secondary, in seconds. It must exceed ten seconds, because an idle primary writes only
 * once every ten seconds.
 */
export const maxLagSeconds = 15;

/** Returns the number of seconds by which a synced member lags behind its primary. */
export const secondsBehindPrimary = (replication: ReplicationInfo, primary: ReplicationInfo): number =>
  lastAppliedOptime(primary)![1] - lastAppliedOptime(replication)![1];

/**
 * Returns a secondary's replication lag in seconds, as the secondary itself sees it. The lag is measured against the
 * primary's optime in the secondary's own `replSetGetStatus` reply.
 */
export function selfReportedLagSeconds(replication: ReplicationInfo): number | undefined {
  const primary = replication.status.members?.find(({ state }) => state === memberStateCodes.primary)?.optime;
  const [, second] = lastAppliedOptime(replication) ?? [];
  if (replication.state !== "secondary" || !primary || second === undefined) return undefined;
  return Math.max(0, primary.ts.$timestamp.t - second);
}

/** Returns the names of all members in a member's replica set, including members that are being removed. */
export const replicaSetMembersOf = (cluster: MongoDbContext, member: string): string[] =>
  allMemberNames(cluster).filter((name) => memberGroupNameOf(name) === memberGroupNameOf(member));
