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
  /** It still has rows that later members hold in its place: they joined since it was last tidied. */
  surplus?: true;
  /** Of a silent one: its server was drained, or has stopped serving. A restart takes nothing from the ring. */
  withdrawn?: true;
  /** The oldest major version in whose format it has files. Left out where nobody looked. */
  files?: string;
}

/** What a server says of itself and of its ring, the members among which all rows are dealt. */
export interface View {
  /** Cassandra's own id of the member: it stays with its data. */
  id: string;
  rack: string;
  /** `gone`: it does not find itself in its ring. It has handed over all that it held, or has only just started. */
  state: "normal" | "joining" | "leaving" | "gone";
  /**
   * How it sees each member of the ring, itself among them, in `nodetool`'s letters: `UN` is up and normal, `DN` down.
   * One that is no member of the cluster stands here by its address.
   */
  ring: Record<string, string>;
  /** How many members hold each row, in the keyspace of clients that has most. */
  copies: number;
  /** The same of the keyspace of clients that has fewest. Left out where clients have none, or nobody looked. */
  fewest?: number;
  /** How many hold each row of Cassandra's own keyspaces, such as that of the accounts. */
  own: number;
  /** Its administrators have the passwords that are wanted. */
  secured: boolean;
  /** Runs with all that is wanted: no setting waits for a restart. */
  current: boolean;
  /** Bytes: what it holds, and what is free on its volume. */
  space?: { held: number; free: number };
}

/** What is seen of a member. Data that are there without `hasHadData` are those of a join that did not end. */
export type Status = StatusOf<Prepared, View>;

export type RunningStatus = Extract<Status, { is: "up" }>;
export type Statuses = SightsOf<Status>;

export const runningMembers = (statuses: Statuses): [name: string, view: RunningStatus][] =>
  statuses.filter((each): each is [string, RunningStatus] => each[1].is === "up");

/** Holds its share of the rows, and answers clients. */
export const serves = (status: Status): boolean => status.is === "up" && status.state === "normal";

/** What a member is to its ring. */
export type Standing =
  /** Holds its share of the rows, and answers clients. */
  | "serves"
  /** Has its rows: it only has to be started, or to find the others. */
  | "returns"
  /** Hands its rows over, or has done so and still runs. */
  | "leaves"
  /** Is down, and has handed its rows over; or the ring went on without it. */
  | "left"
  /** Has its place in the ring, but not its rows, or not yet all of them. */
  | "lost"
  /** Was in no ring yet. */
  | "new"
  /** Nobody can tell. */
  | "hidden";

/** How those that serve see the members of their ring, in all letters that any of them has for one. */
export const lettersIn = (statuses: Statuses, name: string): string[] =>
  runningMembers(statuses).flatMap(([, view]) =>
    serves(view) && view.ring[name] !== undefined ? [view.ring[name]] : [],
  );

/** Whether rows are dealt to a member: those that serve know it, and it does not just join. */
export const hasPlace = (statuses: Statuses, name: string): boolean =>
  lettersIn(statuses, name).some((letters) => !letters.endsWith("J"));

/** What each of these members is to the ring of those that serve. */
export function standingsOf(statuses: Statuses): Map<string, Standing> {
  const isRunning = statuses.some(([, status]) => serves(status));
  return new Map(
    statuses.map(([name, status]) => [name, standingOf(status, { isRunning, hasPlace: hasPlace(statuses, name) })]),
  );
}

function standingOf(status: Status, ring: { isRunning: boolean; hasPlace: boolean }): Standing {
  if (!("installed" in status) || status.is === "silent") return "hidden";
  if (serves(status)) return "serves";
  if (isOut(status, ring)) return status.is === "down" ? "left" : "leaves";
  if (status.is === "up" && status.state === "leaving") return "leaves";
  // One that has just started answers before it finds itself in its ring.
  if (status.hasHadData) return "returns";
  return ring.hasPlace ? "lost" : "new";
}

/** Whether a member had its place in the ring and has none any more. */
const isOut = ({ left, hasHadData }: Prepared, ring: { isRunning: boolean; hasPlace: boolean }): boolean =>
  left || (hasHadData && ring.isRunning && !ring.hasPlace);

/** How many members hold each row, as far as any of them tells. */
export const copiesOf = (statuses: Statuses): number =>
  Math.max(1, ...runningMembers(statuses).map(([, { copies }]) => copies));

/** Says in words what was seen, a clause for each member. */
export const describeMembers = (statuses: Statuses): string => summarizeMembers(statuses, describeMember);

function describeMember(status: Status): string {
  if (status.is === "up") return viewWords(status);
  if (status.is !== "down") return describeUncertainState(status);
  return `${dataWords(status)}${describeMarker(status)}`;
}

function dataWords({ data, hasHadData }: Extract<Status, { is: "down" }>): string {
  if (data) return hasHadData ? "down with data" : "down with an incomplete join";
  return hasHadData ? "down without data (data lost)" : "down without data";
}

function viewWords({ state, ring }: View): string {
  const others = Object.entries(ring).filter(([, letters]) => letters !== "UN");
  const words = others.map(([name, as]) => `${name} as ${as}`).join(", ");
  const observed = words === "" ? "" : `, seeing ${words}`;
  return `${state === "gone" ? "out of the ring" : state} in a ring of ${Object.keys(ring).length}${observed}`;
}
