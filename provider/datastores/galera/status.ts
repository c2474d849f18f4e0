import {
  describeMarker,
  describeUncertainState,
  summarizeMembers,
  sightsWhere,
  type UnknownStatus,
  type Prepared as PreparedMember,
  type Statuses as SightsOf,
} from "../../member/status";

/**
 * What lies in a member's data directory while its server is down. `seqno` is -1 when nothing tells it. Torn are data
 * that lost power in the middle of a statement that changes tables: Galera forgets its position for as long, and
 * InnoDB, which finishes or undoes the statement, tells it. Partial is what a state transfer did not bring whole, or
 * not to the disk before a power cut; the latter knows its history. `asked` is false where only a look was allowed, and
 * MariaDB could tell more.
 */
export type Data =
  | { is: "none" }
  | { is: "whole" | "torn" | "partial"; uuid: string; seqno: number; safeToBootstrap: boolean; asked?: false };

export interface Prepared extends PreparedMember {
  /** It has the defaults of an older major version, which other members had when it came. */
  olderDefaults?: true;
  /** The major version that its system tables are of, as `mariadb-upgrade` has written down. */
  tables?: string;
  /**
   * The volume's marker says that the cluster was started from here by a person's decision, and what others held that
   * it goes on without.
   */
  chosenOver?: Record<string, string>;
  held?: true;
  /** The member's recovery agent is missing, outdated or paused, or does not have the wanted member list. */
  recoveryOff?: true;
}

/**
 * What is seen of a member. `lockedOut` says that its server knows its administrator no more. Of one that is up:
 * `current` says that it runs with all that is wanted, and waits for no restart; `written` are the bytes that its own
 * clients had replicated since it started; `accounts` names who may log in there.
 */
export type Status =
  | UnknownStatus
  | ({ is: "down"; data: Data } & Prepared)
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

export type Statuses = SightsOf<Status>;

/** Part of the running cluster. A donor is, for as long as it gives its data to a joiner or a backup. */
export const inCluster = (primary: boolean, state = ""): boolean =>
  primary && ["Synced", "Donor/Desynced"].includes(state);

export const runs = (status: Status) => status.is === "up" && inCluster(status.primary, status.state);
/** A server that runs and whose accounts have no administrator for us any more. */
export const isLockedOut = (status: Status): boolean => status.is === "silent" && status.lockedOut === true;
export const isAlive = ({ is }: Status) => is === "up" || is === "starting";
/** Runs, or would again after a boot. */
export const mayRun = (status: Status) =>
  isAlive(status) || status.is === "silent" || (status.is === "down" && status.data.is !== "none" && !status.left);

export const isPrepared = ({ installed, mounted, configured }: Prepared): boolean => installed && mounted && configured;

/** Data that a cluster may be started from. */
export const mayStart = (data: Data): data is Exclude<Data, { is: "none" }> =>
  data.is === "whole" || data.is === "torn";

/** Data whose position is known, or will be once MariaDB is asked. */
export const tellsPosition = (data: Data): data is Exclude<Data, { is: "none" }> =>
  data.is !== "none" && (data.is !== "partial" || isKnown(data.uuid));

export const isKnown = (uuid: string): boolean => !/^[0-]*$/.test(uuid);

/** The history that a member runs, or that its data belong to. */
export function historyOf(status: Status): string | undefined {
  const data = status.is === "down" && mayStart(status.data) ? status.data : undefined;
  const uuid = status.is === "up" ? status.uuid : data?.uuid;
  return uuid !== undefined && isKnown(uuid) ? uuid : undefined;
}

export const historiesOf = (statuses: Statuses) =>
  new Set(statuses.map(([, status]) => historyOf(status)).filter(Boolean));

/**
 * Whether members of one version that run know other accounts: a restored dump fills the tables of accounts of one
 * member alone.
 */
export function differingAccounts(statuses: Statuses): boolean {
  const known = statuses.flatMap(([, status]) =>
    status.is === "up" && runs(status) && status.accounts !== undefined ? [status] : [],
  );
  return (
    new Set(known.map(({ version }) => version)).size === 1 && new Set(known.map(({ accounts }) => accounts)).size > 1
  );
}

const committedBy = (status: Status): number | undefined => (status.is === "up" ? status.committed : undefined);

/**
 * Members outside of the running cluster that hold later writes of its history than those that run. One that receives
 * its data from the cluster holds none that this did not give it, but is looked at a moment later, when a client has
 * written more.
 */
export function newerThanCluster(running: Statuses, statuses: Statuses): Statuses {
  if (running.length === 0) return [];
  const last = Math.max(...running.map(([, status]) => committedBy(status) ?? Infinity));
  const history = historyOf(running[0]![1]);
  const isInCluster = (status: Status) =>
    status.is === "up" && status.primary && running.every(([, each]) => each.is === "up" && each.size === status.size);
  const isNewer = (status: Status): boolean => {
    if (status.is === "up") return status.uuid === history && (status.committed ?? -1) > last;
    return (
      status.is === "down" && status.data.is !== "none" && status.data.uuid === history && status.data.seqno > last
    );
  };
  return sightsWhere(statuses, (status) => !isInCluster(status) && isNewer(status));
}

/** Says in words what was seen, a clause for each member. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") {
    const position = status.committed === undefined ? "" : `:${status.committed}`;
    const component = status.primary ? "Primary" : "non-Primary";
    return `up (${component}, ${status.state}, size ${status.size}, ${status.uuid}${position})`;
  }
  if (status.is !== "down") return describeUncertainState(status);
  return `down ${dataWords(status.data, status.hasHadData)}${describeMarker(status)}`;
}

function dataWords(data: Data, hasHadData: boolean): string {
  if (data.is === "none") return hasHadData ? "without data (data lost)" : "without data";
  const position = isKnown(data.uuid) ? ` ${data.uuid}:${data.seqno}` : "";
  const flag = data.safeToBootstrap ? " (safe to bootstrap)" : "";
  return `with ${data.is} data${position}${flag}`;
}
