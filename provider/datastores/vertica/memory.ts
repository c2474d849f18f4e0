import { assumed, lastingOf, marksOnVolume, prepared, remembered, unprepared } from "../../member/memory";
import type { Sight, Up } from "./sight";

/** What is seen of a new server. */
export const blank: Sight = { is: "down", data: false, ...unprepared };

/** What is known of the host of a member that lacks nothing. */
const enrolledWith = (names: string[]) => ({ ...prepared, enrolled: true as const, hosts: names, listed: names });

/** A member of a database on these that lacks nothing. */
const well = (names: string[]): Up => ({
  is: "up",
  nodes: Object.fromEntries(names.map((name) => [name, "UP"])),
  ephemeral: [],
  tuned: true,
  secured: true,
  current: true,
  ...enrolledWith(names),
});

/** What a preview takes the members for: `assumed` says how. Those that are up see each other so. */
export function recall(
  names: string[],
  seen: Record<string, Sight | undefined>,
  leaving: string[] = [],
): Record<string, Sight> {
  const sights = assumed<Sight>(names, seen, leaving, {
    blank,
    isIn: ({ is }) => is === "up",
    comes: ({ is }) => is === "starting",
    well: (_, sight) => ({ ...well(names), ...(sight && "installed" in sight && lastingOf(sight, ["release"])) }),
  });
  const running = Object.fromEntries(sights.flatMap(([name, { is }]) => (is === "up" ? [[name, "UP"]] : [])));
  return Object.fromEntries(
    sights.map(([name, sight]) => [
      name,
      sight.is === "up" ? { ...sight, nodes: { ...sight.nodes, ...(running as Up["nodes"]) } } : sight,
    ]),
  );
}

/** What is remembered: a tool that works now has ended by the next run. */
export function kept(seen: Record<string, Sight>): Record<string, Sight> {
  const atRest = Object.entries(seen).map(([name, sight]): [string, Sight] => {
    const { busy: _, ...rest } = sight as Sight & { busy?: true };
    return [name, rest];
  });
  return remembered(Object.fromEntries(atRest), []);
}

/** What is seen of a member whose server was made again over its volume: its catalog and rows lie there. */
export function underNew(sight: Sight): Sight {
  if (!("installed" in sight)) return sight.is === "foreign" ? sight : blank;
  return { is: "down", data: sight.is === "down" ? sight.data : true, ...marksOnVolume(sight) };
}

/** What is seen of a cluster that was stopped in order. */
export const stopped = (names: string[]): Record<string, Sight> =>
  Object.fromEntries(names.map((name) => [name, { is: "down", data: true, ...enrolledWith(names), held: true }]));
