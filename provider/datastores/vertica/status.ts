import {
  removedOrStoppedSuffix,
  describeIndeterminateStatus,
  summarizeMembers,
  type CommonHostStatus as PreparedMember,
  type DatastoreStatus,
  type Statuses as NamedStatuses,
} from "../../member/status";

export interface HostStatus extends PreparedMember {
  held?: true;
  /** The installed package release, such as `24.4.0-0`. */
  release?: string;
  /** Whether Vertica's installer has set up this host for the installed release. */
  enrolled?: true;
  /** The cluster's hosts, according to this member's admintools.conf. */
  hosts?: string[];
  /** The members that have a database node, according to this member's admintools.conf. */
  listed?: string[];
  /** Set if a Vertica tool, such as `admintools`, is still running on this member from an earlier `pulumi up`. */
  busy?: true;
}

/** A node's view of its database. Members are identified by name, and unmanaged nodes by address. */
export interface DatabaseView {
  /** The state of each node, such as `UP`, `DOWN` or `RECOVERING`. */
  nodes: Record<string, string>;
  /** The ephemeral nodes. A rebalance moves all rows off them. */
  ephemeral: string[];
  /** The current (`is`) and desired (`wanted`) K-safety. It may be absent during a preview. */
  kSafety?: { is: number; wanted: number };
  /** Whether the licence and all parameters are up to date. */
  tuned: boolean;
  /** Whether the password, the authentication records and the certificate are up to date. */
  secured: boolean;
  /** Whether the node runs with the desired settings, so that no restart is pending. */
  current: boolean;
}

export type Status = DatastoreStatus<HostStatus, DatabaseView>;
export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = NamedStatuses<Status>;

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/** Returns the members whose hosts could be observed. */
export const reachableMembers = (statuses: Statuses): NamedStatuses<Status & HostStatus> =>
  statuses.filter((each): each is [string, Status & HostStatus] => "installed" in each[1]);

/** Returns whether a member's volume holds the database's catalog and rows. */
export const holdsData = (status: Status): boolean =>
  "installed" in status && !status.left && (status.is !== "down" || status.data);

/**
 * Checks whether the database has been fully created, which is true once any member's volume is marked as holding data.
 * Until then the database cannot contain client data, because its password is set only after the volumes are marked.
 */
export const isDatabaseCreated = (statuses: Statuses): boolean =>
  reachableMembers(statuses).some(([, { hasHadData, left }]) => hasHadData && !left);

/** Summarises the members' statuses for a message. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") {
    const nodesNotUp = Object.entries(status.nodes).filter(([, state]) => state !== "UP");
    const observed = nodesNotUp.map(([name, state]) => `, seeing ${name} as ${state}`).join("");
    return `up in a database of ${Object.keys(status.nodes).length} nodes${observed}`;
  }
  if (status.is !== "down") return describeIndeterminateStatus(status);
  const lost = status.hasHadData && !status.data ? " (data lost)" : "";
  return `down ${status.data ? "with" : "without"} data${lost}${removedOrStoppedSuffix(status)}`;
}
