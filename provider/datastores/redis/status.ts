import {
  describeUncertainState,
  summarizeMembers,
  namesOf,
  type UnknownStatus,
  type Prepared as PreparedMember,
  type Statuses as SightsOf,
} from "../../member/status";
import { read, type Slots } from "./slots/slots";

/** `configured` says that its files are as wanted, but for the user of clients. */
export interface Prepared extends PreparedMember {
  /** The user of clients is as wanted, in its file and where it runs. Undefined of one that has no file yet. */
  secured?: boolean;
  /** What the member was when its cluster was stopped by our word, as its own table says. */
  held?: "primary" | "replica";
}

/** A slot that is on its way between two members: a move was cut, or is under way. */
export interface Open {
  slot: number;
  /** Who is at the other end; undefined where that is no member any more. */
  peer?: string;
  way: "out" | "in";
}

/** What a server says of itself and of its cluster. Ids are Redis's own: a member's stays with its data. */
export interface View {
  id: string;
  role: "primary" | "replica";
  /** Of a replica: whose. */
  of?: string;
  /** Of a replica: it has all, and follows. */
  linked: boolean;
  /** Its disk has not yet what it has in memory: after a crash it would serve what it had before its last full sync. */
  unsaved?: true;
  /** As Redis writes them. */
  slots: string;
  open: Open[];
  /** `cluster_state` is ok. */
  ok: boolean;
  /** Whom it knows, itself among them, without those that are just shaking hands. */
  knows: string[];
  /** Those of them that it takes for failed. */
  failed: string[];
  /** Runs with all that is wanted: no setting waits for a restart. */
  current: boolean;
  /** How much a replica has received; of a primary, how much it has sent. */
  offset?: number;
  /** Bytes: those of its keys, of all that it holds, and what it may hold at most. */
  memory?: { keys: number; used: number; most: number };
}

/**
 * What is seen of a member. Estranged is one that runs with the users of a run that was cut before its cluster was
 * anybody's: it counts as down, and is started anew.
 */
export type Status =
  | UnknownStatus
  | ({ is: "down"; data: boolean; id?: string; estranged?: true } & Prepared)
  | ({ is: "starting" } & Prepared)
  | ({ is: "silent"; why: string } & Prepared)
  | ({ is: "up" } & View & Prepared);

export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = SightsOf<Status>;

/** Members are named `CLUSTER-SHARD-NUMBER`: to which shard one belongs never changes, whatever its role. */
export const shardOf = (name: string): number => Number(/-(\d+)-\d+$/.exec(name)![1]);

/** Knows others, so it is in a cluster. */
export const isIn = (status: Status): boolean => status.is === "up" && status.knows.length > 1;
export const isAlive = ({ is }: Status): boolean => is === "up" || is === "starting";
/** Its data are to be served again: it is down, or still reads them. */
export const waits = (status: Status): boolean =>
  (status.is === "starting" || (status.is === "down" && status.data)) && !status.left;
/** What it has to say of its slots and of whom it follows is still to be heard. */
export const isToTell = (status: Status): boolean =>
  waits(status) || status.is === "starting" || status.is === "silent";

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/**
 * Replicas that another replica of their shard follows, where nobody of the shard is a primary: they were looked at in
 * the middle of a failover.
 */
export const midway = (statuses: Statuses): string[] => {
  const replicas = runningMembers(statuses).filter(
    ([name, view]) =>
      view.role === "replica" &&
      !runningMembers(statuses).some(([other, { role }]) => role === "primary" && shardOf(other) === shardOf(name)),
  );
  return namesOf(
    replicas.filter(([name, { id }]) =>
      replicas.some(([other, { of }]) => of === id && shardOf(other) === shardOf(name)),
    ),
  );
};

/** The major version that a member has, where a look has told. */
export const versionOf = (statuses: Statuses, name: string): string | undefined =>
  runningMembers(statuses).find(([each]) => each === name)?.[1].version;

/** What each primary owns. */
export const ownedBy = (statuses: Statuses): Map<string, Slots> =>
  new Map(
    runningMembers(statuses)
      .filter(([, { role }]) => role === "primary")
      .map(([name, { slots }]) => [name, read(slots)]),
  );

/** Says in words what was seen, a clause for each member. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") return viewWords(status);
  if (status.is !== "down") return describeUncertainState(status);
  const left = status.left ? ", removed from the cluster" : "";
  const held = status.held ? `, held stopped as ${status.held}` : "";
  return `${dataWords(status)}${left}${held}`;
}

function dataWords({ estranged, data, hasHadData }: Extract<Status, { is: "down" }>): string {
  if (estranged) return "running with the CA of an earlier, aborted creation";
  if (data) return "down with data";
  return hasHadData ? "down without data (data lost)" : "down without data";
}

function viewWords({ role, slots, unsaved, ok, knows, failed }: View): string {
  const owned = slots === "" ? "" : ` of slots ${slots}`;
  const memory = unsaved ? "data not yet saved to disk, " : "";
  const others = failed.length > 0 ? ` (${failed.length} failed)` : "";
  return `${role}${owned}, ${memory}cluster ${ok ? "ok" : "not ok"}, ${knows.length} known nodes${others}`;
}
