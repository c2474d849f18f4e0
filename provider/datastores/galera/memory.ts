import { fieldsOf, lastingOf, marksOnVolume, prepared, unprepared, type Model } from "../../member/memory";
import { sightsWhere } from "../../member/sight";
import { differingAccounts, historyOf, newerThanCluster, runs, type Data, type Sight, type Sights } from "./sight";

const blank: Sight = { is: "down", data: { is: "none" }, ...unprepared };

/** The preview model of Galera's members. */
export const model: Model<Sight> = {
  newServer: blank,
  healthy: (_name, _members, last) => well(last),
  stopped,
  afterServerReplaced: underNew,
  isServing: runs,
  // A member that is up outside the primary component has already had its time to rejoin.
  recoversByItself: (sight) => sight.is === "starting" || (sight.is === "up" && sight.primary),
  holdsData: (sight) => sight.is !== "down" || sight.data.is !== "none" || sight.hasHadData,
  volatileFields,
  settle,
};

/** Makes the running members agree on the cluster's size and state UUID. */
function settle(now: Sights, seen: Record<string, Sight | undefined>): Record<string, Sight> {
  const names = now.map(([name]) => name);
  const ran = names.flatMap((name) => (seen[name]?.is === "up" && runs(seen[name]) ? [seen[name]] : []));
  // More than are known are no stale count: a run that was killed let them in.
  const most = Math.max(0, ...ran.map(({ size }) => size));
  const size = most > names.length ? most : sightsWhere(now, runs).length;
  const uuid = ran.map(historyOf).find((history) => history !== undefined) ?? "known";
  return Object.fromEntries(now.map(([name, sight]) => [name, runs(sight) ? { ...sight, size, uuid } : sight]));
}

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

/** Positions are stored only while they block a plan, and accounts only while the members disagree on them. */
function volatileFields(_: Sight, all: Sights): string[] {
  if (newerThanCluster(sightsWhere(all, runs), all).length > 0) return [];
  const positions = ["committed", "written"];
  return differingAccounts(all) ? positions : [...positions, "accounts"];
}

/**
 * What is seen of a member whose server was made again over its volume, if it is known what it held. What ran there was
 * not closed.
 */
function underNew(sight: Sight): Sight {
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

/** After a clean shutdown, only the member that stopped last is safe to bootstrap from. */
function stopped(name: string, members: string[]): Sight {
  const data: Data = { is: "whole", uuid: "known", seqno: 0, safeToBootstrap: name === members.at(-1) };
  return { is: "down", data, ...prepared, held: true };
}
