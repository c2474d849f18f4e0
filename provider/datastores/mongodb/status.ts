import {
  removedOrStoppedSuffix,
  describeIndeterminateStatus,
  summarizeMembers,
  type CommonHostStatus as PreparedMember,
  type DatastoreStatus,
  type Statuses as StatusesOf,
} from "../../member/status";

export interface HostStatus extends PreparedMember {
  held?: true;
}

/** The cluster-wide state that the config servers store. */
export interface ShardingState {
  /** The cluster's shards, by replica set name. `drains` means that the shard is being removed. */
  shards: Record<string, "serves" | "drains">;
  /**
   * The balancer's state. `paused` means that the provider stopped it temporarily. `off` means that a user stopped it.
   */
  balancer: "on" | "paused" | "off";
}

/**
 * The state of a running MongoDB server and its replica set, as the server reports it. Members of this cluster are
 * listed by name, and any other hosts by address.
 */
export interface ServerReportedState {
  /**
   * The server's replication state. Besides `primary` and `secondary`, it can be:
   *
   * - `new`: the server is not in a replica set yet.
   * - `syncing`: the server does not have all data yet.
   * - `removed`: the server is no longer in its set's configuration.
   * - `routes`: the server is a router, which belongs to no replica set.
   */
  state: "primary" | "secondary" | "syncing" | "removed" | "new" | "routes";
  /** MongoDB's replica set ID, which is stored with the data. */
  set?: string;
  /** The voting members of the replica set, including this server if it has a vote. */
  voters: string[];
  /** The non-voting members of the replica set, including this server if it has no vote. */
  others: string[];
  /** The members that this server cannot reach. Set only on a primary. */
  away?: string[];
  /** The last applied write: its term, its time in seconds, and its ordinal in that second. */
  optime?: [term: number, second: number, write: number];
  /** Set on a secondary that sees no primary. Such a secondary receives no new writes. */
  hasNoPrimary?: true;
  /** Set on a `syncing` member that cannot catch up, because no other member's oplog reaches back to its last write. */
  stale?: true;
  /** The shards and the balancer state. Set only on a config server. */
  sharding?: ShardingState;
  /** The feature compatibility version: the major version whose features the data may use. */
  features?: string;
  /** Whether the administrator has the desired password. */
  secured: boolean;
  /** Whether the server runs with the desired settings, so that no restart is pending. */
  current: boolean;
  /** The size of the data (`held`) and the free space on the volume, in bytes. */
  space?: { held: number; free: number };
}

/** The observed status of a member. A router has no volume, so it never reports data. */
export type Status = DatastoreStatus<HostStatus, ServerReportedState>;

export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = StatusesOf<Status>;

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/** Returns whether a member is serving clients, as a primary, a secondary or a router. */
export const isServingClients = (status: Status): boolean =>
  status.is === "up" && ["primary", "secondary", "routes"].includes(status.state);

/**
 * Returns whether a member is starting, or is stopped but has data and can simply be started. Returns false for a
 * member that was removed from the cluster.
 */
export const isStartingOrCanStart = (status: Status): boolean =>
  (status.is === "starting" || (status.is === "down" && status.data)) && !status.left;

/** Summarizes the members' statuses for a message. */
export const describeMemberStatuses = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") return describeView(status);
  if (status.is !== "down") return describeIndeterminateStatus(status);
  const lost = status.hasHadData && !status.data ? " (data lost)" : "";
  return `down ${status.data ? "with" : "without"} data${lost}${removedOrStoppedSuffix(status)}`;
}

const stateDescriptions: Record<ServerReportedState["state"], string> = {
  primary: "primary",
  secondary: "secondary",
  syncing: "still syncing",
  removed: "removed from the replica set",
  new: "running without data",
  routes: "running",
};

function describeView({ state, stale, optime, voters, others }: ServerReportedState): string {
  const last = optime ? ` with data up to ${describeOptime(optime)}` : "";
  const votes = voters.length > 0 ? `, in a set of ${[...voters, ...others].join(", ")}` : "";
  return `${stale ? "too stale to catch up" : stateDescriptions[state]}${last}${votes}`;
}

const describeOptime = ([term, second, write]: [number, number, number]): string =>
  `term ${term}, ${new Date(second * 1000).toISOString().slice(0, 19)}Z, write ${write}`;
