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
}

/** What the config servers know of the whole cluster. */
export interface Sharding {
  /** The shards that were added, by the names of their replica sets. One that `drains` is on its way out. */
  shards: Record<string, "serves" | "drains">;
  /** Whether data move between shards. `paused`: not for now, by our word; `off`: not, by that of a person. */
  balancer: "on" | "paused" | "off";
}

/** What a server says of itself and of its replica set. Sets have members by name, and strangers by address. */
export interface View {
  /**
   * What it is to its replica set. `new`: it is in none yet. `syncing`: it has not all data yet. `removed`: its set went on
   * without it. A router is in no set: `routes`.
   */
  state: "primary" | "secondary" | "syncing" | "removed" | "new" | "routes";
  /** MongoDB's own id of the set. It stays with the data. */
  set?: string;
  /** Members of the set that vote, and those that do not, itself among them. */
  voters: string[];
  others: string[];
  /** Of a primary: those of them that do not answer it. */
  away?: string[];
  /** How far its data are: the term, the second, and the number of the last write in that second. */
  optime?: [term: number, second: number, write: number];
  /** Of a secondary: it knows no primary, so its data get no further. */
  hasNoPrimary?: true;
  /** Of a config server. */
  sharding?: Sharding;
  /** The major version whose features its data may use: the feature compatibility version. */
  features?: string;
  /** The administrator has the password that is wanted. */
  secured: boolean;
  /** Runs with all that is wanted: no setting waits for a restart. */
  current: boolean;
  /** Bytes: what it holds, and what is free on its volume. */
  space?: { held: number; free: number };
}

/** What is seen of a member. A router's data are there once it was verified. */
export type Status = StatusOf<Prepared, View>;

export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = SightsOf<Status>;

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/** Has all data, or leads clients to them. */
export const serves = (status: Status): boolean =>
  status.is === "up" && ["primary", "secondary", "routes"].includes(status.state);

/** Only has to be started, or is starting: what it has to tell is still to be heard. */
export const returns = (status: Status): boolean =>
  (status.is === "starting" || (status.is === "down" && status.data)) && !status.left;

/** Says in words what was seen, a clause for each member. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") return viewWords(status);
  if (status.is !== "down") return describeUncertainState(status);
  const lost = status.hasHadData && !status.data ? " (data lost)" : "";
  return `down ${status.data ? "with" : "without"} data${lost}${describeMarker(status)}`;
}

const stateWords: Record<View["state"], string> = {
  primary: "primary",
  secondary: "secondary",
  syncing: "still syncing",
  removed: "removed from the replica set",
  new: "running without data",
  routes: "running",
};

function viewWords({ state, optime, voters, others }: View): string {
  const last = optime ? ` with data up to ${optimeWords(optime)}` : "";
  const votes = voters.length > 0 ? `, in a set of ${[...voters, ...others].join(", ")}` : "";
  return `${stateWords[state]}${last}${votes}`;
}

const optimeWords = ([term, second, write]: [number, number, number]): string =>
  `term ${term}, ${new Date(second * 1000).toISOString().slice(0, 19)}Z, write ${write}`;
