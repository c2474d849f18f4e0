import { fieldsOf, lastingOf, marksOnVolume, prepared, unprepared, type Model } from "../../member/model";
import { sightsWhere } from "../../member/status";
import { differingAccounts, historyOf, newerThanCluster, runs, type Data, type Status, type Statuses } from "./status";

const blank: Status = { is: "down", data: { is: "none" }, ...unprepared };

/** The preview model of Galera's members. */
export const model: Model<Status> = {
  newServer: blank,
  healthy: (_name, _members, last) => well(last),
  stopped,
  afterServerReplaced: underNew,
  isServing: runs,
  // A member that is up outside the primary component has already had time to rejoin it.
  recoversByItself: (status) => status.is === "starting" || (status.is === "up" && status.primary),
  holdsData: (status) => status.is !== "down" || status.data.is !== "none" || status.hasHadData,
  volatileFields,
  settle,
};

/** Makes the running members agree on the cluster's size and state UUID. */
function settle(now: Statuses, observed: Record<string, Status | undefined>): Record<string, Status> {
  const names = now.map(([name]) => name);
  const ran = names.flatMap((name) => (observed[name]?.is === "up" && runs(observed[name]) ? [observed[name]] : []));
  // A size above the number of known members is not stale: an interrupted run added the extra members.
  const most = Math.max(0, ...ran.map(({ size }) => size));
  const size = most > names.length ? most : sightsWhere(now, runs).length;
  const uuid = ran.map(historyOf).find((history) => history !== undefined) ?? "known";
  return Object.fromEntries(now.map(([name, status]) => [name, runs(status) ? { ...status, size, uuid } : status]));
}

function well(status: Status | undefined): Status {
  const up = status?.is === "up" ? status : undefined;
  return {
    is: "up",
    primary: true,
    state: "Synced",
    size: 0,
    uuid: "known",
    secured: !(up && runs(up) && !up.secured),
    ...(up && fieldsOf(up, ["accounts"])),
    current: !(status && "current" in status && status.current === false),
    ...(up && fieldsOf(up, ["committed"])),
    ...prepared,
    ...(status &&
      "installed" in status &&
      lastingOf(status, ["remembers", "chosenOver", "olderDefaults", "tables", "recoveryOff"])),
  };
}

/** Positions are stored only while they block a plan, and accounts only while the members disagree on them. */
function volatileFields(_: Status, all: Statuses): string[] {
  if (newerThanCluster(sightsWhere(all, runs), all).length > 0) return [];
  const positions = ["committed", "written"];
  return differingAccounts(all) ? positions : [...positions, "accounts"];
}

/**
 * Returns the status of a member after its server is replaced and its volume is kept. A database that was running
 * counts as not shut down cleanly. If the volume's content is unknown, returns the status of a new server.
 */
function underNew(status: Status): Status {
  if (!("installed" in status)) return status.is === "foreign" ? status : blank;
  const data = dataUnderNew(status);
  if (data === undefined) return blank;
  return { is: "down", data, ...marksOnVolume(status), ...fieldsOf(status, ["tables"]) };
}

function dataUnderNew(status: Status): Data | undefined {
  if (status.is === "down") return status.data;
  const uuid = historyOf(status);
  return uuid === undefined ? undefined : { is: "whole", uuid, seqno: -1, safeToBootstrap: false };
}

/** Returns a member's status after a clean shutdown. Only the member that stopped last is safe to bootstrap from. */
function stopped(name: string, members: string[]): Status {
  const data: Data = { is: "whole", uuid: "known", seqno: 0, safeToBootstrap: name === members.at(-1) };
  return { is: "down", data, ...prepared, held: true };
}
