import { assumed, fieldsOf, lastingOf, marksOnVolume, prepared, remembered, unprepared } from "../../member/memory";
import { sightsWhere } from "../../member/sight";
import { differingAccounts, historyOf, newerThanCluster, runs, type Data, type Sight } from "./sight";

/** What is seen of a new server. */
export const blank: Sight = { is: "down", data: { is: "none" }, ...unprepared };

/** What a preview takes the members for: `assumed` says how, and those that run agree on their size and history. */
export function recall(
  names: string[],
  seen: Record<string, Sight | undefined>,
  leaving: string[] = [],
): Record<string, Sight> {
  const now = assumed(names, seen, leaving, { blank, isIn: runs, comes, well: (_, sight) => well(sight) });
  const ran = names.flatMap((name) => (seen[name]?.is === "up" && runs(seen[name]) ? [seen[name]] : []));
  // More than are known are no stale count: a run that was killed let them in.
  const most = Math.max(0, ...ran.map(({ size }) => size));
  const size = most > names.length ? most : sightsWhere(now, runs).length;
  const uuid = ran.map(historyOf).find((history) => history !== undefined) ?? "known";
  return Object.fromEntries(now.map(([name, sight]) => [name, runs(sight) ? { ...sight, size, uuid } : sight]));
}

/** Will be in the cluster by itself. One that is up outside of it had its time to. */
const comes = (sight: Sight): boolean => sight.is === "starting" || (sight.is === "up" && sight.primary);

function well(sight: Sight | undefined): Sight {
  const up = sight?.is === "up" ? sight : undefined;
  return {
    is: "up",
    primary: true,
    state: "Synced",
    size: 0,
    uuid: "known",
    secured: !(up && runs(up) && !up.secured),
    ...(up && fieldsOf(up, ["accounts"])),
    current: !(sight && "current" in sight && sight.current === false),
    ...(up && fieldsOf(up, ["committed"])),
    ...prepared,
    ...(sight &&
      "installed" in sight &&
      lastingOf(sight, ["remembers", "chosenOver", "olderDefaults", "tables", "recoveryOff"])),
  };
}

/**
 * What is remembered: who may log in only where not all agree on it. How far a cluster that runs has come is news at
 * each look, and kept only where it forbids something.
 */
export function kept(seen: Record<string, Sight>): Record<string, Sight> {
  const sights = Object.entries(seen);
  if (newerThanCluster(sightsWhere(sights, runs), sights).length > 0) return remembered(seen, []);
  const news = ["committed", "written"];
  return remembered(seen, differingAccounts(sights) ? news : [...news, "accounts"]);
}

/**
 * What is seen of a member whose server was made again over its volume, if it is known what it held. What ran there was
 * not closed.
 */
export function underNew(sight: Sight): Sight {
  if (!("installed" in sight)) return sight.is === "foreign" ? sight : blank;
  const data = dataUnderNew(sight);
  if (data === undefined) return blank;
  return { is: "down", data, ...marksOnVolume(sight), ...fieldsOf(sight, ["tables"]) };
}

function dataUnderNew(sight: Sight): Data | undefined {
  if (sight.is === "down") return sight.data;
  const uuid = historyOf(sight);
  return uuid === undefined ? undefined : { is: "whole", uuid, seqno: -1, safeToBootstrap: false };
}

/** What is seen of a cluster that was stopped in order: who was last to leave says so. */
export const stopped = (names: string[]): Record<string, Sight> =>
  Object.fromEntries(
    names.map((name, index) => {
      const data: Data = { is: "whole", uuid: "known", seqno: 0, safeToBootstrap: index === names.length - 1 };
      return [name, { is: "down", data, ...prepared, held: true }];
    }),
  );
