import { isOlderVersion } from "../../planning/versions";
import {
  hasJoinedCluster,
  slotsByPrimary,
  shardOf,
  runningMembers,
  runningVersionOf,
  type Statuses,
  type RunningStatus,
} from "./status";
import { countSlots, hasSlot, unionSlots, subtractSlots, type Move, type Slots } from "./slots/slots";

/** A shard of the desired cluster: its members, and which of them should be the primary. */
export interface Shard {
  members: string[];
  /** The member that should be the shard's primary. */
  head: string;
  /** The shard's current primary, if that member is being removed. `head` is then promoted in its place. */
  instead?: string;
}

/** Returns the desired shards, each with the member that should be its primary. */
export function desiredShards(members: string[], statuses: Statuses): Shard[] {
  const owned = slotsByPrimary(statuses);
  const slotsOf = (name: string) => countSlots(owned.get(name) ?? []);
  return [...new Set(members.map(shardOf))].map((shard) => {
    const staying = members.filter((name) => shardOf(name) === shard);
    const [owner] = [...owned.keys()]
      .filter((name) => shardOf(name) === shard && slotsOf(name) > 0)
      .sort((a, b) => slotsOf(b) - slotsOf(a));
    if (owner === undefined) return { members: staying, head: existingPrimary(staying, statuses) ?? staying[0]! };
    if (staying.includes(owner)) return { members: staying, head: owner };
    return { members: staying, head: bestCandidate(owner, staying, statuses) ?? staying[0]!, instead: owner };
  });
}

/** Returns the other members of a member's shard. */
export const shardPeers = (members: string[], name: string): string[] =>
  members.filter((other) => other !== name && shardOf(other) === shardOf(name));

const runningAmong = (members: string[], statuses: Statuses): [name: string, view: RunningStatus][] =>
  runningMembers(statuses).filter(([name]) => members.includes(name));

/**
 * Returns the first of these members that is already a primary in the cluster. In a new shard without slots, that is
 * the member that joined first.
 */
const existingPrimary = (members: string[], statuses: Statuses): string | undefined =>
  runningAmong(members, statuses).find(([, view]) => view.role === "primary" && hasJoinedCluster(view))?.[0];

/**
 * Returns the best synced replica to promote. Prefers replicas whose data are on disk, then the highest replication
 * offset.
 */
function bestCandidate(owner: string, members: string[], statuses: Statuses): string | undefined {
  const id = runningMembers(statuses).find(([name]) => name === owner)?.[1].id;
  const [candidate] = runningAmong(members, statuses)
    .filter(([, { of, linked }]) => id !== undefined && of === id && linked)
    .sort(
      ([, a], [, b]) => Number(a.unsaved ?? false) - Number(b.unsaved ?? false) || (b.offset ?? 0) - (a.offset ?? 0),
    );
  return candidate?.[0];
}

/** Returns the slots of each primary after the given moves. */
export function slotOwnersAfterMoves(owned: ReadonlyMap<string, Slots>, moves: Move<string>[]): Map<string, Slots> {
  const result = new Map(owned);
  for (const { from, to, slots } of moves) {
    result.set(from, subtractSlots(result.get(from) ?? [], slots));
    result.set(to, unionSlots(result.get(to) ?? [], slots));
  }
  return result;
}

/**
 * Returns the slots of each primary after the planned failovers. In those failovers, each primary that is being removed
 * hands its slots to a remaining member of its shard.
 */
export function slotOwnersAfterPromotions(owned: ReadonlyMap<string, Slots>, shards: Shard[]): Map<string, Slots> {
  const result = new Map(owned);
  for (const { head, instead } of shards) {
    if (instead === undefined) continue;
    result.set(head, result.get(instead)!);
    result.delete(instead);
  }
  return result;
}

/**
 * Returns the slot migrations that were interrupted and must be completed. Each one goes from the slot's current owner
 * to the current primary of the target shard. These may not be the original source and target, because a failover may
 * have happened since.
 */
export function findUnfinishedSlotMoves(statuses: Statuses): Move<string>[] {
  const owned = [...slotsByPrimary(statuses)];
  const found = new Map<string, Move<string>>();
  for (const [name, view] of runningMembers(statuses))
    for (const { slot, peer, way } of view.open) {
      const from = owned.find(([, slots]) => hasSlot(slots, slot))?.[0];
      const to = primaryOf(way === "out" ? peer : name, statuses);
      if (from === undefined || to === undefined || from === to) continue;
      const before = found.get(`${from} ${to}`)?.slots ?? [];
      found.set(`${from} ${to}`, { from, to, slots: unionSlots(before, [[slot, slot]]) });
    }
  return [...found.values()];
}

/**
 * Returns the current primary of a member's shard. This may be another member, if the shard had a failover during a
 * slot migration. The keys that were already migrated are then on the new primary.
 */
function primaryOf(member: string | undefined, statuses: Statuses): string | undefined {
  if (member === undefined) return undefined;
  const primaries = runningMembers(statuses).filter(
    ([name, view]) => shardOf(name) === shardOf(member) && view.role === "primary" && hasJoinedCluster(view),
  );
  return (primaries.find(([, { slots }]) => slots !== "") ?? primaries[0])?.[0];
}

/** Returns whether the target of a move can read the source's keys. A server cannot read keys from a newer version. */
export function canTargetReadSourceKeys({ from, to }: Move<string>, statuses: Statuses): boolean {
  const [sourceVersion, targetVersion] = [runningVersionOf(statuses, from), runningVersionOf(statuses, to)];
  return sourceVersion === undefined || targetVersion === undefined || !isOlderVersion(targetVersion, sourceVersion);
}
