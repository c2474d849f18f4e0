import { isServing, runningMembers } from "../../../../provider/datastores/cassandra/status";
import type { Step } from "../../../../provider/planning/step";
import { placesIn, type Seen } from "./model";

/** The rows of one keyspace: which member holds which rows, and which writes were acknowledged. */
export interface Rows {
  /** Returns the replication factor that the members report. */
  copies(observed: Seen): number;
  held: Map<string, Set<number>>;
  acknowledged: number[];
  /** The number of writes. Each write creates a new row. */
  written: number;
}

export const noRows = (copies: Rows["copies"]): Rows => ({ copies, held: new Map(), acknowledged: [], written: 0 });

const heldBy = ({ held }: Rows, name: string): Set<number> => {
  if (!held.has(name)) held.set(name, new Set());
  return held.get(name)!;
};

/** Returns a deterministic pseudorandom number for a string. */
const hash = (text: string): number =>
  [...text].reduce((sum, letter) => Math.imul(sum ^ letter.charCodeAt(0), 0x01000193) >>> 0, 0x811c9dc5);

/** A cache of each row's preferred members, keyed by member list and then by row. All keyspaces share it. */
const dealt = new Map<string, Map<number, string[]>>();

/** Returns a function that gives a row's replicas among these members, in different racks where possible. */
function dealerOf(places: string[], copies: number): (row: number) => string[] {
  const key = places.join();
  if (!dealt.has(key)) dealt.set(key, new Map());
  const turns = dealt.get(key)!;
  return (row) => {
    if (!turns.has(row)) turns.set(row, turnsOf(row, places));
    return turns.get(row)!.slice(0, copies);
  };
}

function turnsOf(row: number, places: string[]): string[] {
  const rackOf = (name: string) => Number(name.split("-")[1]) % 3;
  const ring = [...places].sort((a, b) => hash(`${row} ${a}`) - hash(`${row} ${b}`) || a.localeCompare(b));
  const apart = ring.filter((name, index) => ring.findIndex((other) => rackOf(other) === rackOf(name)) === index);
  return [...apart, ...ring.filter((name) => !apart.includes(name))];
}

const majority = (copies: number): number => Math.floor(copies / 2) + 1;
const servingIn = (observed: Seen): string[] =>
  runningMembers(Object.entries(observed)).flatMap(([name, status]) => (isServing(status) ? [name] : []));

/** Writes rows at quorum. A write is acknowledged once a majority of its replicas have it, and only those get it. */
export function write(rows: Rows, observed: Seen, count: number, draw: () => number): void {
  const copies = rows.copies(observed);
  const serving = servingIn(observed);
  const replicasOf = dealerOf(placesIn(observed), copies);
  for (let index = 0; index < count; index++) {
    const row = rows.written++;
    const up = replicasOf(row).filter((name) => serving.includes(name));
    if (up.length < majority(copies)) continue;
    const first = draw() % up.length;
    const takers = [...up.slice(first), ...up.slice(0, first)].slice(0, majority(copies));
    for (const name of takers) heldBy(rows, name).add(row);
    rows.acknowledged.push(row);
  }
}

/** Returns the acknowledged writes that a quorum read could miss. */
export function unread(rows: Rows, observed: Seen): number[] {
  const copies = rows.copies(observed);
  const replicasOf = dealerOf(placesIn(observed), copies);
  return rows.acknowledged.filter((row) => {
    const replicas = replicasOf(row);
    const others = replicas.filter((name) => !heldBy(rows, name).has(row));
    return others.length >= majority(copies);
  });
}

/** A row's replicas before and after a step, and the previous replicas that respond. */
interface Place {
  name: string;
  old: string[];
  next: string[];
  givers: string[];
}

/**
 * Applies a step to one row, assuming Cassandra's worst case: a member that can stream the row from several sources
 * picks one that missed the write.
 */
function moveRow(rows: Rows, { do: act, argument: what }: Step, row: number, { name, old, next, givers }: Place): void {
  const has = (member: string) => heldBy(rows, member).has(row);
  const give = (members: string[]) => members.forEach((member) => heldBy(rows, member).add(row));
  const comes = next.filter((member) => !old.includes(member));
  const [parting] = old.filter((member) => !next.includes(member));
  const allHave = givers.length > 0 && givers.every(has);
  switch (act === "join" && what === "lost" ? "replace" : act) {
    case "repair":
      if (old.includes(what!) && givers.some(has)) give(givers);
      break;
    // The accounts get different or fewer replicas, which are then repaired.
    case "secure":
      if (next.some(has)) give(next);
      break;
    // A member that takes over a range streams it from the previous owner.
    case "join":
    case "leave":
      if (parting === undefined ? allHave : has(parting)) give(comes);
      break;
    case "replace":
      if (next.includes(name) && allHave) give([name]);
      break;
    case "remove":
      if (allHave) give(comes);
      break;
    case "tidy":
      if (!next.includes(name)) heldBy(rows, name).delete(row);
      break;
  }
}

/** Applies a step to all rows, given the statuses before and after it. */
export function move(rows: Rows, step: Step, [before, after]: [Seen, Seen]): void {
  const [name = ""] = step.on;
  const serving = servingIn(before);
  const wasOn = dealerOf(placesIn(before), rows.copies(before));
  const isOn = dealerOf(placesIn(after), rows.copies(after));
  if (["install", "mount", "configure", "verify"].includes(step.do)) return;
  if (step.do === "clean") step.on.forEach((each) => rows.held.delete(each));
  for (const row of rows.acknowledged) {
    const old = wasOn(row);
    const next = isOn(row);
    const givers = old.filter((member) => serving.includes(member) && (member !== name || step.do === "repair"));
    moveRow(rows, step, row, { name, old, next, givers });
  }
}

/** Models the loss of a member's volume. */
export const lose = (rows: Rows, name: string): void => void rows.held.delete(name);
