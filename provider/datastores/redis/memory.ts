import { assumed, lastingOf, marksOnVolume, prepared, remembered, unprepared } from "../../member/memory";
import { isIn, midway, ownedBy, shardOf, ups, type Sight, type Sights, type Up } from "./sight";
import { count, evenly, joined, missing, parted, written, type Slots } from "./slots";

/** What is seen of a new server. */
export const blank: Sight = { is: "down", data: false, ...unprepared };

/** What a preview takes the members for: `assumed` says how, and those that are in a cluster know each other. */
export function recall(
  names: string[],
  seen: Record<string, Sight | undefined>,
  leaving: string[] = [],
): Record<string, Sight> {
  const healthyOnes = healthy(names);
  const now = assumed<Sight>(names, seen, leaving, {
    blank,
    isIn,
    comes: ({ is }) => is === "starting",
    well: (name, sight) => ({
      ...healthyOnes[name]!,
      ...(sight && "installed" in sight && lastingOf(sight, ["secured", "left"])),
    }),
  });
  const knows = [...new Set([...idsIn(now), ...knownBefore(names, seen)])];
  return Object.fromEntries(
    afterFailover(now).map(([name, sight]) => [name, sight.is === "up" && isIn(sight) ? { ...sight, knows } : sight]),
  );
}

const idsIn = (sights: Sights): string[] =>
  ups(sights)
    .filter(([, view]) => isIn(view))
    .map(([, { id }]) => id);

/**
 * Whom members were last seen to know: they still do. Returns none if a member was unreachable or starting: its id
 * is then assumed, and its real id would count as an unknown node.
 */
function knownBefore(names: string[], seen: Record<string, Sight | undefined>): string[] {
  if (names.some((name) => seen[name]?.is === "unreachable" || seen[name]?.is === "starting")) return [];
  return names.flatMap((name) => (seen[name]?.is === "up" && isIn(seen[name]) ? seen[name].knows : []));
}

/**
 * The members once a failover has ended. Who looks in the middle of one sees one member as it was before and another as
 * it is after, and nobody who owns their slots. By now one does: which, a preview need not know.
 */
function afterFailover(now: Sights): Sights {
  const candidates = midway(now);
  const heads = [...new Set(candidates.map(shardOf))].map((shard) =>
    candidates.find((name) => shardOf(name) === shard)!,
  );
  const shares = dealt(missing(joined(...ownedBy(now).values())), heads);
  const views = new Map(ups(now));
  return now.map(([name, sight]): [string, Sight] => {
    const head = heads.find((other) => shardOf(other) === shardOf(name));
    if (head === undefined || sight.is !== "up") return [name, sight];
    const { of: _, ...self } = sight;
    if (name === head) return [name, { ...self, role: "primary", linked: false, slots: written(shares.get(head)!) }];
    return [name, { ...self, role: "replica", of: views.get(head)!.id, slots: "" }];
  });
}

/** Slots, dealt evenly to members. */
function dealt(slots: Slots, names: string[]): Map<string, Slots> {
  const shares = new Map<string, Slots>();
  let rest = slots;
  names.forEach((name, index) => {
    const [share, others] = parted(rest, Math.ceil(count(rest) / (names.length - index)));
    shares.set(name, share);
    rest = others;
  });
  return shares;
}

/** A cluster of these in which each shard's first member is its primary. */
function healthy(names: string[]): Record<string, Up> {
  const shards = [...new Set(names.map(shardOf))];
  const shares = evenly(shards.length);
  const idOf = (name: string) => `known-${name}`;
  return Object.fromEntries(
    names.map((name): [string, Up] => {
      const head = names.find((other) => shardOf(other) === shardOf(name))!;
      const role =
        name === head
          ? { role: "primary" as const, slots: written(shares[shards.indexOf(shardOf(name))]!) }
          : { role: "replica" as const, of: idOf(head), slots: "" };
      return [
        name,
        {
          is: "up",
          id: idOf(name),
          linked: name !== head,
          open: [],
          ok: true,
          knows: names.map(idOf),
          failed: [],
          current: true,
          ...role,
          ...prepared,
          secured: true,
        },
      ];
    }),
  );
}

/** What is remembered: how far a replication has come and how much a member holds is news at each look. */
export const kept = (seen: Record<string, Sight>): Record<string, Sight> => remembered(seen, ["offset", "memory"]);

/** They take for failed who is gone with its data, and a replica that had all of a primary's has taken over. */
export function bereft(others: Record<string, Sight>, gone: Record<string, Sight>): Record<string, Sight> {
  return ups(Object.entries(gone)).reduce((seen, [, lost]) => {
    const heir = ups(Object.entries(seen)).find(([, { of, linked }]) => of === lost.id && linked);
    return Object.fromEntries(
      Object.entries(seen).map(([name, sight]): [string, Sight] => {
        if (sight.is !== "up" || !sight.knows.includes(lost.id)) return [name, sight];
        const { of, ...self } = { ...sight, failed: [...new Set([...sight.failed, lost.id])] };
        if (name === heir?.[0]) return [name, { ...self, role: "primary", linked: false, slots: lost.slots }];
        return [name, { ...self, ...(of !== undefined && { of: of === lost.id && heir ? heir[1].id : of }) }];
      }),
    );
  }, others);
}

/** What is seen of a member whose server was made again over its volume: its identity lies there with its data. */
export function underNew(sight: Sight): Sight {
  if (!("installed" in sight)) return sight.is === "foreign" ? sight : blank;
  return { is: "down", data: sight.is === "down" ? sight.data : true, ...marksOnVolume(sight) };
}

/** What is seen of a cluster that was stopped in order. */
export const stopped = (names: string[]): Record<string, Sight> =>
  Object.fromEntries(
    Object.entries(healthy(names)).map(([name, { role, id }]) => [
      name,
      { is: "down", data: true, id, ...prepared, secured: true, held: role },
    ]),
  );
