import {
  describeMarker,
  describeUncertainState,
  summarizeMembers,
  statusesWhere,
  type UnknownStatus,
  type CommonHostStatus as PreparedMember,
  type Statuses as StatusesOf,
} from "../../member/status";

/**
 * The content of a member's data directory while its server is down.
 *
 * - `whole`: the data is consistent.
 * - `torn`: the server lost power during a DDL statement. Galera clears its saved position while such a statement
 *   runs. InnoDB completes or rolls back the statement, and then reports the position.
 * - `partial`: a state transfer did not finish, or was not flushed to disk before a power loss. In the second case the
 *   state UUID is known.
 *
 * `seqno` is -1 if the position is unknown. `asked` is false if a passive observation skipped recovering the position.
 */
export type DataDirectoryState =
  | { is: "none" }
  | { is: "whole" | "torn" | "partial"; uuid: string; seqno: number; safeToBootstrap: boolean; asked?: false };

export interface Prepared extends PreparedMember {
  /** The member uses the defaults of an older major version, which other members were running when it was added. */
  olderDefaults?: true;
  /** The major version of the member's system tables, as recorded by `mariadb-upgrade`. */
  tables?: string;
  /**
   * The data that a forced recovery abandoned, by member name. It is stored in the volume marker of the member that the
   * cluster was started from.
   */
  chosenOver?: Record<string, string>;
  held?: true;
  /** The member's recovery agent is missing, outdated or paused, or does not have the desired member list. */
  recoveryOff?: true;
}

/**
 * The observed state of a Galera member. `lockedOut` means that the server no longer accepts root.
 *
 * For a member that is up, `current` means that no restart is pending. `written` is the number of bytes that it has
 * replicated for its own clients since it started. `accounts` identifies the set of accounts that exist on it.
 */
export type Status =
  | UnknownStatus
  | ({ is: "down"; data: DataDirectoryState } & Prepared)
  | ({ is: "starting" } & Prepared)
  | ({ is: "silent"; why: string; lockedOut?: true } & Prepared)
  | ({
      is: "up";
      primary: boolean;
      state: string;
      size: number;
      uuid: string;
      secured: boolean;
      accounts?: string;
      current: boolean;
      committed?: number;
      written?: number;
    } & Prepared);

export type Statuses = StatusesOf<Status>;

/** Checks whether a wsrep state counts as serving. This includes a donor, while it sends data to a joiner or backup. */
export const isServingState = (primary: boolean, state = ""): boolean =>
  primary && ["Synced", "Donor/Desynced"].includes(state);

export const isServing = (status: Status) => status.is === "up" && isServingState(status.primary, status.state);
/** Checks whether a member's server is running but no longer accepts root as its administrator. */
export const isLockedOut = (status: Status): boolean => status.is === "silent" && status.lockedOut === true;
export const isUpOrStarting = ({ is }: Status) => is === "up" || is === "starting";
/** Checks whether a member's server is running, or would start at the next boot. */
export const isRunningOrStartsAtBoot = (status: Status) =>
  isUpOrStarting(status) ||
  status.is === "silent" ||
  (status.is === "down" && status.data.is !== "none" && !status.left);

export const isPrepared = ({ installed, mounted, configured }: Prepared): boolean => installed && mounted && configured;

/** Checks whether a cluster can be started from this data. */
export const canBootstrapFrom = (data: DataDirectoryState): data is Exclude<DataDirectoryState, { is: "none" }> =>
  data.is === "whole" || data.is === "torn";

/** Checks whether the position of this data is known, or can be recovered by the database. */
export const hasRecoverablePosition = (data: DataDirectoryState): data is Exclude<DataDirectoryState, { is: "none" }> =>
  data.is !== "none" && (data.is !== "partial" || isKnownUuid(data.uuid));

export const isKnownUuid = (uuid: string): boolean => !/^[0-]*$/.test(uuid);

/** Returns the cluster state UUID of a running member or of a stopped member's data, if it is known. */
export function stateUuidOf(status: Status): string | undefined {
  const data = status.is === "down" && canBootstrapFrom(status.data) ? status.data : undefined;
  const uuid = status.is === "up" ? status.uuid : data?.uuid;
  return uuid !== undefined && isKnownUuid(uuid) ? uuid : undefined;
}

export const stateUuidsOf = (statuses: Statuses) =>
  new Set(statuses.map(([, status]) => stateUuidOf(status)).filter(Boolean));

/**
 * Checks whether the serving members have the same version but different accounts. This happens after a dump is
 * restored, because that fills the account tables of only one member.
 */
export function haveDivergentAccounts(statuses: Statuses): boolean {
  const withAccounts = statuses.flatMap(([, status]) =>
    status.is === "up" && isServing(status) && status.accounts !== undefined ? [status] : [],
  );
  return (
    new Set(withAccounts.map(({ version }) => version)).size === 1 &&
    new Set(withAccounts.map(({ accounts }) => accounts)).size > 1
  );
}

const lastCommittedOf = (status: Status): number | undefined => (status.is === "up" ? status.committed : undefined);

/**
 * Returns the members outside the running cluster that have its state UUID and newer writes than any serving member. A
 * member that is still receiving data from the cluster is excluded: it can appear to be ahead only because it was
 * observed a moment later, after a client wrote more.
 */
export function membersAheadOfCluster(running: Statuses, statuses: Statuses): Statuses {
  if (running.length === 0) return [];
  const newestCommitted = Math.max(...running.map(([, status]) => lastCommittedOf(status) ?? Infinity));
  const clusterUuid = stateUuidOf(running[0]![1]);
  const isClusterMember = (status: Status) =>
    status.is === "up" &&
    status.primary &&
    running.every(([, servingStatus]) => servingStatus.is === "up" && servingStatus.size === status.size);
  const isNewer = (status: Status): boolean => {
    if (status.is === "up") return status.uuid === clusterUuid && (status.committed ?? -1) > newestCommitted;
    return (
      status.is === "down" &&
      status.data.is !== "none" &&
      status.data.uuid === clusterUuid &&
      status.data.seqno > newestCommitted
    );
  };
  return statusesWhere(statuses, (status) => !isClusterMember(status) && isNewer(status));
}

/** Summarizes the members' states for a message. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") {
    const position = status.committed === undefined ? "" : `:${status.committed}`;
    const component = status.primary ? "Primary" : "non-Primary";
    return `up (${component}, ${status.state}, size ${status.size}, ${status.uuid}${position})`;
  }
  if (status.is !== "down") return describeUncertainState(status);
  return `down ${describeData(status.data, status.hasHadData)}${describeMarker(status)}`;
}

function describeData(data: DataDirectoryState, hasHadData: boolean): string {
  if (data.is === "none") return hasHadData ? "without data (data lost)" : "without data";
  const position = isKnownUuid(data.uuid) ? ` ${data.uuid}:${data.seqno}` : "";
  const flag = data.safeToBootstrap ? " (safe to bootstrap)" : "";
  return `with ${data.is} data${position}${flag}`;
}
