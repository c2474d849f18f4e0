import {
  removedOrStoppedSuffix,
  describeIndeterminateStatus,
  summarizeMembers,
  statusesWhere,
  type UnobservedMemberStatus,
  type CommonHostStatus as PreparedMember,
  type Statuses as StatusesOf,
} from "../../member/status";

/**
 * The state of a member's data directory while its server is down. `is` has one of these values:
 *
 * - `none`: there is no data.
 * - `whole`: the data is consistent.
 * - `torn`: the server lost power during a DDL statement, so grastate.dat has no state UUID. InnoDB can recover it.
 * - `partial`: a state transfer is incomplete. If it was interrupted, the state UUID is unknown. If it finished but was
 *   not flushed to disk before a power loss, the state UUID may be known.
 *
 * `seqno` is -1 if it is unknown. If the reason is that wsrep recovery was skipped, `asked` is set to false.
 */
export type DataDirectoryState =
  | { is: "none" }
  | { is: "whole" | "torn" | "partial"; uuid: string; seqno: number; safeToBootstrap: boolean; asked?: false };

/** The state of a reachable member's host: its packages, volume and configuration. */
export interface GaleraHostStatus extends PreparedMember {
  /**
   * Set if an upgraded member still uses the default settings of the previous major version. It keeps them during a
   * rolling upgrade, so that it behaves like the members that are not upgraded yet.
   */
  olderDefaults?: true;
  /** The major version of the member's system tables, as recorded by `mariadb-upgrade`. */
  tables?: string;
  /**
   * The data that the operator abandoned by forcing a recovery from this member. Maps each affected member's name to
   * a fingerprint of its data. It is stored in the marker file on this member's volume.
   */
  chosenOver?: Record<string, string>;
  held?: true;
  /** Set if automatic recovery is off: its agent is missing, outdated or paused, or has the wrong member list. */
  recoveryOff?: true;
}

/**
 * The observed state of a Galera member. `is: "silent"` means that the server is running, but that this package cannot
 * query it as the root user. The less obvious fields are:
 *
 * - `lockedOut`: the server denies the root login, or root has lost its privileges.
 * - `current`: the server is up to date, so it needs no restart.
 * - `committed`: the seqno of the last committed write.
 * - `written`: the bytes that the member has replicated for its own clients since it started.
 * - `accounts`: a value that identifies the set of SQL accounts on the member.
 */
export type Status =
  | UnobservedMemberStatus
  | ({ is: "down"; data: DataDirectoryState } & GaleraHostStatus)
  | ({ is: "starting" } & GaleraHostStatus)
  | ({ is: "silent"; why: string; lockedOut?: true } & GaleraHostStatus)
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
    } & GaleraHostStatus);

export type Statuses = StatusesOf<Status>;

/**
 * Checks whether a member in this wsrep state serves clients: it is in the primary component, and Synced or a donor.
 */
export const isServingWsrepState = (primary: boolean, state = ""): boolean =>
  primary && ["Synced", "Donor/Desynced"].includes(state);

export const isServing = (status: Status) => status.is === "up" && isServingWsrepState(status.primary, status.state);
/** Checks whether a member's server is running, but denies the root login or gives root no privileges. */
export const isRootLoginRejected = (status: Status): boolean => status.is === "silent" && status.lockedOut === true;
export const isUpOrStarting = ({ is }: Status) => is === "up" || is === "starting";
/** Checks whether a member's server is running, or would start at the next boot. */
export const isRunningOrStartsAtBoot = (status: Status) =>
  isUpOrStarting(status) ||
  status.is === "silent" ||
  (status.is === "down" && status.data.is !== "none" && !status.left);

export const isHostSetupComplete = ({ installed, mounted, configured }: GaleraHostStatus): boolean =>
  installed && mounted && configured;

/** Checks whether a cluster can be started from this data. */
export const canBootstrapFrom = (data: DataDirectoryState): data is Exclude<DataDirectoryState, { is: "none" }> =>
  data.is === "whole" || data.is === "torn";

/** Checks whether a data directory's seqno is known, or can be found by wsrep recovery. */
export const hasRecoverableSeqno = (data: DataDirectoryState): data is Exclude<DataDirectoryState, { is: "none" }> =>
  data.is !== "none" && (data.is !== "partial" || isNonZeroUuid(data.uuid));

export const isNonZeroUuid = (uuid: string): boolean => !/^[0-]*$/.test(uuid);

/** Returns the cluster state UUID of a running member or of a stopped member's data, if it is known. */
export function stateUuidOf(status: Status): string | undefined {
  const data = status.is === "down" && canBootstrapFrom(status.data) ? status.data : undefined;
  const uuid = status.is === "up" ? status.uuid : data?.uuid;
  return uuid !== undefined && isNonZeroUuid(uuid) ? uuid : undefined;
}

export const stateUuidsOf = (statuses: Statuses) =>
  new Set(statuses.map(([, status]) => stateUuidOf(status)).filter(Boolean));

/**
 * Checks whether the serving members run the same version but have different SQL accounts. This happens after a dump is
 * restored, because the restore fills the account tables of only one member.
 */
export function accountsDifferBetweenMembers(statuses: Statuses): boolean {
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
 * Returns the members that are outside the running cluster but have newer writes. Such a member has the cluster's state
 * UUID and a higher seqno than every serving member.
 *
 * Members that are catching up inside the cluster are excluded. The members are not all observed at the same instant,
 * so such a member can appear to be ahead when it is not.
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
  if (status.is !== "down") return describeIndeterminateStatus(status);
  return `down ${describeData(status.data, status.hasHadData)}${removedOrStoppedSuffix(status)}`;
}

function describeData(data: DataDirectoryState, hasHadData: boolean): string {
  if (data.is === "none") return hasHadData ? "without data (data lost)" : "without data";
  const position = isNonZeroUuid(data.uuid) ? ` ${data.uuid}:${data.seqno}` : "";
  const flag = data.safeToBootstrap ? " (safe to bootstrap)" : "";
  return `with ${data.is} data${position}${flag}`;
}
