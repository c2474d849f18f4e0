import {
  pickFields,
  pickFieldsSurvivingRestart,
  hostStatusAfterReplacement,
  readyHostStatus,
  newHostStatus,
  type StatusPredictionModel,
} from "../../member/model";
import { statusesWhere } from "../../member/status";
import {
  accountsDifferBetweenMembers,
  stateUuidOf,
  membersAheadOfCluster,
  isServing,
  type DataDirectoryState,
  type Status,
  type Statuses,
} from "./status";

const newServerStatus: Status = { is: "down", data: { is: "none" }, ...newHostStatus };

/** The rules by which a preview predicts the status of Galera members without connecting to them. */
export const model: StatusPredictionModel<Status> = {
  newServer: newServerStatus,
  healthy: (_name, _members, last) => healthyStatus(last),
  stopped: stoppedStatus,
  afterServerReplaced: statusAfterReplacement,
  isServing,
  // A member that is up outside the primary component has already had time to rejoin it.
  recoversByItself: (status) => status.is === "starting" || (status.is === "up" && status.primary),
  holdsData: (status) => status.is !== "down" || status.data.is !== "none" || status.hasHadData,
  volatileFields,
  settle: alignClusterViews,
  afterRegionLoss,
};

/**
 * Makes the predicted statuses consistent: all serving members get the same cluster size and state UUID, as they would
 * in a real cluster.
 */
function alignClusterViews(statuses: Statuses, observed: Record<string, Status | undefined>): Record<string, Status> {
  const names = statuses.map(([name]) => name);
  const observedServing = names.flatMap((name) =>
    observed[name]?.is === "up" && isServing(observed[name]) ? [observed[name]] : [],
  );
  // A size above the number of known members is not stale: an interrupted run added the extra members.
  const largestObservedSize = Math.max(0, ...observedServing.map(({ size }) => size));
  const size = largestObservedSize > names.length ? largestObservedSize : statusesWhere(statuses, isServing).length;
  const uuid = observedServing.map(stateUuidOf).find((stateUuid) => stateUuid !== undefined) ?? "known";
  return Object.fromEntries(
    statuses.map(([name, status]) => [name, isServing(status) ? { ...status, size, uuid } : status]),
  );
}

function afterRegionLoss(remaining: Record<string, Status>, hasQuorum: boolean): Record<string, Status> {
  const statuses = Object.entries(remaining);
  const view = hasQuorum
    ? { size: statusesWhere(statuses, isServing).length }
    : { primary: false, state: "Initialized" };
  return Object.fromEntries(
    statuses.map(([name, status]) => [name, isServing(status) ? { ...status, ...view } : status]),
  );
}

function healthyStatus(status: Status | undefined): Status {
  const upStatus = status?.is === "up" ? status : undefined;
  return {
    is: "up",
    primary: true,
    state: "Synced",
    size: 0,
    uuid: "known",
    secured: !(upStatus && isServing(upStatus) && !upStatus.secured),
    ...(upStatus && pickFields(upStatus, ["accounts"])),
    current: !(status && "current" in status && status.current === false),
    ...(upStatus && pickFields(upStatus, ["committed"])),
    ...readyHostStatus,
    ...(status &&
      "installed" in status &&
      pickFieldsSurvivingRestart(status, ["remembers", "chosenOver", "olderDefaults", "tables", "recoveryOff"])),
  };
}

/**
 * Returns the status fields to leave out of Pulumi's state, because every refresh would show them as changed. These are
 * the write counters and `accounts`. There are two exceptions, in which the planner needs the fields:
 *
 * - While a member has newer writes than the running cluster, no field is left out.
 * - While the SQL accounts differ between members, `accounts` is not left out.
 */
function volatileFields(_: Status, allStatuses: Statuses): string[] {
  if (membersAheadOfCluster(statusesWhere(allStatuses, isServing), allStatuses).length > 0) return [];
  const positions = ["committed", "written"];
  return accountsDifferBetweenMembers(allStatuses) ? positions : [...positions, "accounts"];
}

/**
 * Predicts the status of a member after its server is replaced and its volume is kept. A database that was running is
 * assumed to have crashed. If the volume's content is unknown, the result is the status of a new server.
 */
function statusAfterReplacement(status: Status): Status {
  if (!("installed" in status)) return status.is === "foreign" ? status : newServerStatus;
  const data = dataAfterReplacement(status);
  if (data === undefined) return newServerStatus;
  return { is: "down", data, ...hostStatusAfterReplacement(status), ...pickFields(status, ["tables"]) };
}

function dataAfterReplacement(status: Status): DataDirectoryState | undefined {
  if (status.is === "down") return status.data;
  const uuid = stateUuidOf(status);
  return uuid === undefined ? undefined : { is: "whole", uuid, seqno: -1, safeToBootstrap: false };
}

/** Returns a member's status after a clean shutdown. Only the member that stopped last is safe to bootstrap from. */
function stoppedStatus(name: string, members: string[]): Status {
  const data: DataDirectoryState = { is: "whole", uuid: "known", seqno: 0, safeToBootstrap: name === members.at(-1) };
  return { is: "down", data, ...readyHostStatus, held: true };
}
