import { deepEqual, ok } from "node:assert/strict";
import fc from "fast-check";
import { shardOf } from "../../../../provider/datastores/redis/status";
import { countSlots, parseSlots, slotCount } from "../../../../provider/datastores/redis/slots/slots";
import { blank, isCovered, named, running, runningMembers, type Seen } from "./model";

export const sizes = fc.record({ shards: fc.integer({ min: 3, max: 6 }), replicas: fc.integer({ min: 0, max: 2 }) });
/**
 * An initial cluster and a target size. The cluster is either new, or running with any member of each shard as its
 * primary.
 */
export const changes = fc
  .record({
    from: fc.option(sizes),
    to: sizes,
    dealt: fc.array(fc.nat(5), { minLength: 8, maxLength: 8 }),
    more: fc.record({ restart: fc.boolean(), unconfigured: fc.boolean(), unsecured: fc.boolean() }),
  })
  .map(({ from, to, dealt, more }) => {
    const members = named(to.shards, to.replicas);
    const there = from ? running(from.shards, from.replicas, (shard) => dealt[shard]!) : {};
    for (const [, view] of runningMembers(there))
      Object.assign(view, { current: !more.restart, configured: !more.unconfigured, secured: !more.unsecured });
    return {
      members,
      was: from && named(from.shards, from.replicas),
      seen: { ...Object.fromEntries(members.map((name) => [name, structuredClone(blank)])), ...there } as Seen,
    };
  });

/**
 * Asserts that all members are in the cluster, and that each shard has one primary with an even share of the slots and
 * replicas for the rest.
 */
export function isWell(members: string[], observed: Seen): void {
  ok(isCovered(observed), "a slot has no owner");
  const views = runningMembers(observed).filter(([name]) => members.includes(name));
  deepEqual(views.map(([name]) => name).sort(), [...members].sort());
  for (const shard of new Set(members.map(shardOf))) {
    const ofShard = views.filter(([name]) => shardOf(name) === shard);
    const owners = ofShard.filter(([, { slots }]) => slots !== "");
    deepEqual(owners.length, 1, `shard ${shard} has ${owners.length} owners`);
    const share = slotCount / new Set(members.map(shardOf)).size;
    ok(
      Math.abs(countSlots(parseSlots(owners[0]![1].slots)) - share) <= Math.max(1, share * 0.02),
      `shard ${shard} owns ${owners[0]![1].slots}`,
    );
    for (const [name, view] of ofShard)
      if (name !== owners[0]![0]) deepEqual([view.role, view.of], ["replica", owners[0]![1].id], name);
  }
  const ids = views.map(([, { id }]) => id).sort();
  for (const [name, view] of views)
    deepEqual([[...view.knows].sort(), view.open, view.current, view.secured], [ids, [], true, true], name);
}
