import { isOlder } from "../../planning/versions";
import { isIn, ownedBy, shardOf, runningMembers, versionOf, type Statuses, type RunningStatus } from "./status";
import { count, hasSlot, joined, without, type Move, type Slots } from "./slots/slots";

/** A wanted shard. */
export interface Shard {
  members: string[];
  /** The member that is to own its slots. */
  head: string;
  /** The member that owns them, where that is one that leaves. */
  instead?: string;
}

/** The wanted shards, each with the member that is to own its slots. */
export function shardsOf(members: string[], statuses: Statuses): Shard[] {
  const owned = ownedBy(statuses);
  const slotsOf = (name: string) => count(owned.get(name) ?? []);
  return [...new Set(members.map(shardOf))].map((shard) => {
    const staying = members.filter((name) => shardOf(name) === shard);
    const [owner] = [...owned.keys()]
      .filter((name) => shardOf(name) === shard && slotsOf(name) > 0)
      .sort((a, b) => slotsOf(b) - slotsOf(a));
    if (owner === undefined) return { members: staying, head: firstIn(staying, statuses) ?? staying[0]! };
    if (staying.includes(owner)) return { members: staying, head: owner };
    return { members: staying, head: heirOf(owner, staying, statuses) ?? staying[0]!, instead: owner };
  });
}

/** The other members of a member's shard. */
export const othersOfShard = (members: string[], name: string): string[] =>
  members.filter((other) => other !== name && shardOf(other) === shardOf(name));

const viewsOf = (members: string[], statuses: Statuses): [name: string, view: RunningStatus][] =>
  runningMembers(statuses).filter(([name]) => members.includes(name));

/** Of a shard without slots the member that came first. */
const firstIn = (members: string[], statuses: Statuses): string | undefined =>
  viewsOf(members, statuses).find(([, view]) => view.role === "primary" && isIn(view))?.[0];

/** Of members that follow an owner the one that has most of what it has, on its disk rather than in memory alone. */
function heirOf(owner: string, members: string[], statuses: Statuses): string | undefined {
  const id = runningMembers(statuses).find(([name]) => name === owner)?.[1].id;
  const [heir] = viewsOf(members, statuses)
    .filter(([, { of, linked }]) => id !== undefined && of === id && linked)
    .sort(
      ([, a], [, b]) => Number(a.unsaved ?? false) - Number(b.unsaved ?? false) || (b.offset ?? 0) - (a.offset ?? 0),
    );
  return heir?.[0];
}

/** Who owns what once slots have moved. */
export function movedBy(owned: ReadonlyMap<string, Slots>, moves: Move<string>[]): Map<string, Slots> {
  const then = new Map(owned);
  for (const { from, to, slots } of moves) {
    then.set(from, without(then.get(from) ?? [], slots));
    then.set(to, joined(then.get(to) ?? [], slots));
  }
  return then;
}

/** Who owns what once those who stay have taken over from those who leave. */
export function takenOver(owned: ReadonlyMap<string, Slots>, shards: Shard[]): Map<string, Slots> {
  const then = new Map(owned);
  for (const { head, instead } of shards) {
    if (instead === undefined) continue;
    then.set(head, then.get(instead)!);
    then.delete(instead);
  }
  return then;
}

/** Slots that are on their way: who owns them gives them, whoever did when they set out, to whom they were going. */
export function opened(statuses: Statuses): Move<string>[] {
  const owned = [...ownedBy(statuses)];
  const found = new Map<string, Move<string>>();
  for (const [name, view] of runningMembers(statuses))
    for (const { slot, peer, way } of view.open) {
      const from = owned.find(([, slots]) => hasSlot(slots, slot))?.[0];
      const to = primaryOf(way === "out" ? peer : name, statuses);
      if (from === undefined || to === undefined || from === to) continue;
      const before = found.get(`${from} ${to}`)?.slots ?? [];
      found.set(`${from} ${to}`, { from, to, slots: joined(before, [[slot, slot]]) });
    }
  return [...found.values()];
}

/**
 * The primary of a member's shard. A failover may have made another than that member the primary: it has the keys that
 * were there.
 */
function primaryOf(member: string | undefined, statuses: Statuses): string | undefined {
  if (member === undefined) return undefined;
  const primaries = runningMembers(statuses).filter(
    ([name, view]) => shardOf(name) === shardOf(member) && view.role === "primary" && isIn(view),
  );
  return (primaries.find(([, { slots }]) => slots !== "") ?? primaries[0])?.[0];
}

/**
 * Whether who gets slots can read what is sent: a server reads what an earlier version sends, and none the other way
 * round.
 */
export function canRead({ from, to }: Move<string>, statuses: Statuses): boolean {
  const [giver, taker] = [versionOf(statuses, from), versionOf(statuses, to)];
  return giver === undefined || taker === undefined || !isOlder(taker, giver);
}
