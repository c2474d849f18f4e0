import { isServing, runningMembers } from "../../../../provider/datastores/cassandra/status";
import type { Step } from "../../../../provider/planning/step";
import { placesIn, type Seen } from "./model";

/** The rows of one keyspace: who holds which, and which writes were acknowledged. */
export interface Rows {
  /** Of how many members each row has a copy, as the members say. */
  copies(observed: Seen): number;
  held: Map<string, Set<number>>;
  acknowledged: number[];
  /** How many were written, each of them another row. */
  written: number;
}

export const noRows = (copies: Rows["copies"]): Rows => ({ copies, held: new Map(), acknowledged: [], written: 0 });

const heldBy = ({ held }: Rows, name: string): Set<number> => {
  if (!held.has(name)) held.set(name, new Set());
  return held.get(name)!;
};

/** A number that looks like any other, and is always the same. */
const hash = (text: string): number =>
  [...text].reduce((sum, letter) => Math.imul(sum ^ letter.charCodeAt(0), 0x01000193) >>> 0, 0x811c9dc5);

/** By members, and then by row: whose turn it is to have the row. All keyspaces deal theirs alike. */
const dealt = new Map<string, Map<number, string[]>>();

/** Says of a row which of these members are to have it: of different racks, as long as there are any. */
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

/** Clients write rows: each counts as done once most of the members that are to have it do, and these alone get it. */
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

/** The acknowledged writes that a client may not read any more, who asks most of the members that are to have them. */
export function unread(rows: Rows, observed: Seen): number[] {
  const copies = rows.copies(observed);
  const replicasOf = dealerOf(placesIn(observed), copies);
  return rows.acknowledged.filter((row) => {
    const replicas = replicasOf(row);
    const others = replicas.filter((name) => !heldBy(rows, name).has(row));
    return others.length >= majority(copies);
  });
}

/** Of one row: who was to have it before a step and is to have it after that, and who of the former answers. */
interface Place {
  name: string;
  old: string[];
  next: string[];
  givers: string[];
}

/**
 * What a step does with a row, as Cassandra does it in the worst case: who may get it from any of several members, asks
 * one that has missed it.
 */
function moveRow(rows: Rows, { do: act, argument: what }: Step, row: number, { name, old, next, givers }: Place): void {
  const has = (member: string) => heldBy(rows, member).has(row);
  const give = (members: string[]) => members.forEach((member) => heldBy(rows, member).add(row));
  const comes = next.filter((member) => !old.includes(member));
  const [parting] = old.filter((member) => !next.includes(member));
  const allHave = givers.length > 0 && givers.every(has);
  switch (act === "join" && what === "lost" ? "replace" : act) {
    case "repair":
      if (givers.includes(name) && givers.some(has)) give(givers);
      break;
    // Accounts come to others, or to fewer, and then these compare theirs.
    case "secure":
      if (next.some(has)) give(next);
      break;
    // Who takes over from one member gets the rows from that one.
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

/** Moves all rows as a step does, before and after which this is seen. */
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

/** A member's volume is gone. */
export const lose = (rows: Rows, name: string): void => void rows.held.delete(name);
