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
  /** Set if the member needs `nodetool cleanup`, because other members have joined since its last cleanup. */
  surplus?: true;
  /** Set if the server is running but has stopped serving, for example after a drain. It is safe to restart. */
  withdrawn?: true;
  /** The oldest Cassandra major version that may have written the member's SSTables. Absent if unknown. */
  files?: string;
}

/** A running server's view of itself and of its ring. */
export interface RingView {
  /** Cassandra's host ID, which is stored with the member's data. */
  id: string;
  rack: string;
  /**
   * The state that the member reports for itself. `gone` means that its own `nodetool status` does not list it, which
   * happens after a decommission and briefly during startup.
   */
  state: "normal" | "joining" | "leaving" | "gone";
  /**
   * The `nodetool status` code of each node, including this one: `UN` is up and normal, `DN` is down. Members are keyed
   * by name, and unmanaged nodes by address.
   */
  ring: Record<string, string>;
  /** The highest replication factor that users have chosen, for their own keyspaces or for a system keyspace. */
  copies: number;
  /** The lowest replication factor of the user keyspaces. Absent if there are none, or if it was not observed. */
  fewest?: number;
  /** The replication of each user keyspace. Absent if there are none, or if an earlier release stored the status. */
  keyspaces?: Record<string, { copies: number; ignoresRacks?: true }>;
  /** The lowest replication factor of the replicated system keyspaces, such as `system_auth`. */
  own: number;
  /** The `gc_grace_seconds` of each user table for which they are less than a day. Absent if there is none. */
  shortGcGrace?: Record<string, number>;
  /** Whether both the `admin` role and this package's own role have their desired passwords. */
  secured: boolean;
  /** Whether the server runs with all desired settings, so that no restart is pending. */
  current: boolean;
  /** The size of the member's data and the free space on its volume, in bytes. */
  space?: { held: number; free: number };
}

/**
 * A Cassandra member's observed status. `hasHadData` is set only once the member has finished joining the ring. So
 * `data` without `hasHadData` means an incomplete join.
 */
export type Status = DatastoreStatus<HostStatus, RingView>;

export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = StatusesOf<Status>;

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/** Checks whether a member is up and in the normal state, so that it owns data and serves clients. */
export const isServing = (status: Status): boolean => status.is === "up" && status.state === "normal";

/** A member's state in the Cassandra ring, as derived from the statuses of all members. */
export type MemberRingState =
  /** The member owns its share of the data and serves clients. */
  | "serves"
  /** The member has its data, and only needs to start or to find the other members. */
  | "returns"
  /** The member is decommissioning, or is decommissioned and still running. */
  | "leaves"
  /** The member is down, and was decommissioned or removed from the ring. */
  | "left"
  /** The member owns tokens, but some or all of its data is missing. */
  | "lost"
  /** The member has never been in a ring. */
  | "new"
  /** The member's state is unknown. */
  | "hidden";

/** Returns the status codes, such as `UN`, that the serving members report for one member. */
export const nodetoolStatusCodesFor = (statuses: Statuses, name: string): string[] =>
  runningMembers(statuses).flatMap(([, view]) =>
    isServing(view) && view.ring[name] !== undefined ? [view.ring[name]] : [],
  );

/** Checks whether a member owns tokens: a serving member lists it in the ring, and not as joining. */
export const ownsTokens = (statuses: Statuses, name: string): boolean =>
  nodetoolStatusCodesFor(statuses, name).some((letters) => !letters.endsWith("J"));

/** Returns each member's state in the ring, such as serving, new or lost, keyed by member name. */
export function ringStatesByMember(statuses: Statuses): Map<string, MemberRingState> {
  const isRunning = statuses.some(([, status]) => isServing(status));
  return new Map(
    statuses.map(([name, status]) => [name, ringStateOf(status, { isRunning, hasPlace: ownsTokens(statuses, name) })]),
  );
}

function ringStateOf(status: Status, ring: { isRunning: boolean; hasPlace: boolean }): MemberRingState {
  if (!("installed" in status) || status.is === "silent") return "hidden";
  if (isServing(status)) return "serves";
  if (hasLeftRing(status, ring)) return status.is === "down" ? "left" : "leaves";
  if (status.is === "up" && status.state === "leaving") return "leaves";
  // A server that has just started responds before it appears in its own ring.
  if (status.hasHadData) return "returns";
  return ring.hasPlace ? "lost" : "new";
}

/** Checks whether a member used to be in the ring and no longer is. */
const hasLeftRing = ({ left, hasHadData }: HostStatus, ring: { isRunning: boolean; hasPlace: boolean }): boolean =>
  left || (hasHadData && ring.isRunning && !ring.hasPlace);

/** Returns the highest replication factor that any running member reports. */
export const maxReplicationFactor = (statuses: Statuses): number =>
  Math.max(1, ...runningMembers(statuses).map(([, { copies }]) => copies));

/** Summarises the members' statuses for a message. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") return describeRunningMember(status);
  if (status.is !== "down") return describeIndeterminateStatus(status);
  return `${describeDownMember(status)}${removedOrStoppedSuffix(status)}`;
}

function describeDownMember({ data, hasHadData }: Extract<Status, { is: "down" }>): string {
  if (data) return hasHadData ? "down with data" : "down with an incomplete join";
  return hasHadData ? "down without data (data lost)" : "down without data";
}

function describeRunningMember({ state, ring }: RingView): string {
  const others = Object.entries(ring).filter(([, letters]) => letters !== "UN");
  const abnormal = others.map(([name, statusCode]) => `${name} as ${statusCode}`).join(", ");
  const suffix = abnormal === "" ? "" : `, seeing ${abnormal}`;
  return `${state === "gone" ? "out of the ring" : state} in a ring of ${Object.keys(ring).length}${suffix}`;
}
