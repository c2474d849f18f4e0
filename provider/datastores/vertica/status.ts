import {
  describeMarker,
  describeUncertainState,
  summarizeMembers,
  type Prepared as PreparedMember,
  type StatusOf,
  type Statuses as SightsOf,
} from "../../member/status";

export interface Prepared extends PreparedMember {
  held?: true;
  /** The release of the package that is installed, such as `24.4.0-0`. */
  release?: string;
  /** Vertica's installer has set this host up, for that release. */
  enrolled?: true;
  /** As its admintools.conf has them: the hosts of the cluster, and those of them with a node of the database. */
  hosts?: string[];
  listed?: string[];
  /** A tool that an earlier run began still works there. */
  busy?: true;
}

/** What a node says of its database. Members stand by their names, strangers by their addresses. */
export interface View {
  /** The state of each node, such as `UP`, `DOWN` or `RECOVERING`. */
  nodes: Record<string, string>;
  /** Nodes that a rebalance empties. */
  ephemeral: string[];
  /** How many nodes may fail by the database's design, and by the arguments. A preview may know neither. */
  kSafety?: { is: number; wanted: number };
  /** The licence and all parameters are as wanted. */
  tuned: boolean;
  /** The password, the rules for logins and the certificate are as wanted. */
  secured: boolean;
  /** Runs with all that is wanted: no parameter waits for a restart. */
  current: boolean;
}

export type Status = StatusOf<Prepared, View>;
export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = SightsOf<Status>;

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/** The members whose guests answer. */
export const answering = (statuses: Statuses): SightsOf<Status & Prepared> =>
  statuses.filter((each): each is [string, Status & Prepared] => "installed" in each[1]);

/** Has a catalog and rows of the database on its volume. */
export const holdsData = (status: Status): boolean =>
  "installed" in status && !status.left && (status.is !== "down" || status.data);

/** Whether clients may ever have written: the database gets its password only once the volumes are marked. */
export const isBegun = (statuses: Statuses): boolean =>
  answering(statuses).some(([, { hasHadData, left }]) => hasHadData && !left);

/** Says in words what was seen, a clause for each member. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") {
    const away = Object.entries(status.nodes).filter(([, state]) => state !== "UP");
    const observed = away.map(([name, state]) => `, seeing ${name} as ${state}`).join("");
    return `up in a database of ${Object.keys(status.nodes).length} nodes${observed}`;
  }
  if (status.is !== "down") return describeUncertainState(status);
  const lost = status.hasHadData && !status.data ? " (data lost)" : "";
  return `down ${status.data ? "with" : "without"} data${lost}${describeMarker(status)}`;
}
