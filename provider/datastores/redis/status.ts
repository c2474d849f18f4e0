import {
  describeIndeterminateStatus,
  summarizeMembers,
  memberNamesFromStatuses,
  type UnobservedMemberStatus,
  type CommonHostStatus as BaseHostStatus,
  type Statuses as StatusesOf,
} from "../../member/status";
import { parseSlots, type Slots } from "./slots/slots";

/**
 * The state of a member's host: its packages, volume and configuration files. The inherited field `configured` covers
 * the whole configuration file except the ACL line of the clients' user. The field `secured` covers that line.
 */
export interface HostStatus extends BaseHostStatus {
  /**
   * Whether the clients' ACL user has the desired passwords and permissions, both in the configuration file and in the
   * running server. Undefined if there is no file yet.
   */
  secured?: boolean;
  /** Set while the cluster is deliberately stopped: the role that this member had, according to its `nodes.conf`. */
  held?: "primary" | "replica";
}

/** A slot that is migrating between two members, because a move is in progress or was interrupted. */
export interface OpenSlot {
  slot: number;
  /** The name of the other member in the migration. Undefined if that node is no longer a member. */
  peer?: string;
  way: "out" | "in";
}

/**
 * The state that a running server reports for itself and its cluster. IDs are Redis node IDs, which are stored with the
 * data.
 */
export interface ServerStatus {
  id: string;
  role: "primary" | "replica";
  /** The node ID of this replica's primary. Undefined on a primary. */
  of?: string;
  /** Whether this replica has finished its sync and is connected to its primary. */
  linked: boolean;
  /**
   * Set after a full sync, until the received data are on disk. A crash during that time would make the server load the
   * data that it had before the sync.
   */
  unsaved?: true;
  /** The slots that the server owns, in Redis's notation: `0-5460 5500`. */
  slots: string;
  open: OpenSlot[];
  /** Whether `cluster_state` is ok. */
  ok: boolean;
  /** The IDs of the nodes that the server knows, including its own. Nodes in handshake are excluded. */
  knows: string[];
  /** The IDs of the known nodes that the server considers failed. */
  failed: string[];
  /** Whether the server runs with all desired settings, so that no restart is pending. */
  current: boolean;
  /** The replication offset: the bytes received by a replica, or sent by a primary. */
  offset?: number;
  /** Memory in bytes: the size of the keys, the total in use, and the limit. */
  memory?: { keys: number; used: number; most: number };
}

/**
 * The observed status of a Redis member.
 *
 * `estranged` is set if the server is running with the credentials of an earlier, aborted attempt to create the
 * cluster. This package cannot log in to such a server, so it treats the member as down and restarts it.
 */
export type Status =
  | UnobservedMemberStatus
  | ({ is: "down"; data: boolean; id?: string; estranged?: true } & HostStatus)
  | ({ is: "starting" } & HostStatus)
  | ({ is: "silent"; why: string } & HostStatus)
  | ({ is: "up" } & ServerStatus & HostStatus);

export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = StatusesOf<Status>;

/** Returns a member's shard number, taken from its name (`CLUSTER-SHARD-NUMBER`). A member never changes shard. */
export const shardOf = (name: string): number => Number(/-(\d+)-\d+$/.exec(name)![1]);

/** Returns whether the member is in a cluster, which means that it knows at least one other node. */
export const hasJoinedCluster = (status: Status): boolean => status.is === "up" && status.knows.length > 1;
export const isUpOrStarting = ({ is }: Status): boolean => is === "up" || is === "starting";
/**
 * Returns whether the member is expected to serve its existing data again. It is either down with data on its volume,
 * or still starting. A member that was removed from the cluster does not count.
 */
export const willComeUpWithData = (status: Status): boolean =>
  (status.is === "starting" || (status.is === "down" && status.data)) && !status.left;
/** Returns whether the member's slots and primary are still unknown, because it does not respond yet. */
export const isClusterRoleUnknown = (status: Status): boolean =>
  willComeUpWithData(status) || status.is === "starting" || status.is === "silent";

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/**
 * Returns the members that were observed in the middle of a failover. Members are queried at slightly different times,
 * so a shard may appear to have no primary. In such a shard, this returns each replica that another replica names as
 * its primary.
 */
export const membersInFailover = (statuses: Statuses): string[] => {
  const replicas = runningMembers(statuses).filter(
    ([name, view]) =>
      view.role === "replica" &&
      !runningMembers(statuses).some(([other, { role }]) => role === "primary" && shardOf(other) === shardOf(name)),
  );
  return memberNamesFromStatuses(
    replicas.filter(([name, { id }]) =>
      replicas.some(([other, { of }]) => of === id && shardOf(other) === shardOf(name)),
    ),
  );
};

/** Returns the major version of a running member, if it was observed. */
export const runningVersionOf = (statuses: Statuses, name: string): string | undefined =>
  runningMembers(statuses).find(([each]) => each === name)?.[1].version;

/** Returns the slots that each running primary owns, by member name. */
export const slotsByPrimary = (statuses: Statuses): Map<string, Slots> =>
  new Map(
    runningMembers(statuses)
      .filter(([, { role }]) => role === "primary")
      .map(([name, { slots }]) => [name, parseSlots(slots)]),
  );

/**
 * Summarises the members for a message. Slot ranges are omitted, so that all healthy primaries have the same
 * description and are listed together.
 */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") return describeRunningMember(status);
  if (status.is !== "down") return describeIndeterminateStatus(status);
  const left = status.left ? ", removed from the cluster" : "";
  const held = status.held ? `, held stopped as ${status.held}` : "";
  return `${describeStoppedMember(status)}${left}${held}`;
}

function describeStoppedMember({ estranged, data, hasHadData }: Extract<Status, { is: "down" }>): string {
  if (estranged) return "running with the CA of an earlier, aborted creation";
  if (data) return "down with data";
  return hasHadData ? "down without data (data lost)" : "down without data";
}

function describeRunningMember({ role, slots, unsaved, ok, knows, failed }: ServerStatus): string {
  const details = [
    `${knows.length} known ${knows.length === 1 ? "node" : "nodes"}`,
    failed.length > 0 && `${failed.length} failed`,
    !ok && "cluster not ok",
    unsaved && "data not yet saved to disk",
  ].filter(Boolean);
  return `up as ${role}${role === "primary" && slots === "" ? " without slots" : ""} (${details.join(", ")})`;
}
