import type { Severity } from "../member/preflight";
import type { StatusPredictionModel } from "../member/model";
import type { MemberStatus } from "../member/status";
import { omitDefaultCaNames } from "../security/authorities";

/**
 * Predicts the members' statuses for a preview, starting from the statuses stored by the last run or refresh:
 * - A member without a stored status is assumed to be healthy.
 * - In a running cluster, a member that was still starting is assumed to be healthy by now.
 * - A member whose stored status is `unreachable` is assumed to be a new server. But if that member is being removed
 *   from a running cluster, it is assumed to be healthy.
 */
export function predictMemberStatuses<Status extends MemberStatus>(
  model: StatusPredictionModel<Status>,
  members: string[],
  stored: Record<string, Status | undefined>,
  leaving: string[] = [],
): Record<string, Status> {
  const isClustered = model.isClustered ?? model.isServing;
  const isRunning = members.some((name) => stored[name] === undefined || isClustered(stored[name]));
  const assume = (name: string): Status => {
    const status = stored[name];
    if (status === undefined) return model.healthy(name, members);
    if (status.is === "unreachable")
      return isRunning && leaving.includes(name) ? model.healthy(name, members) : model.newServer;
    return isRunning && model.recoversByItself(status) ? model.healthy(name, members, status) : status;
  };
  const assumed = members.map((name): [string, Status] => [name, assume(name)]);
  return model.settle(assumed, stored);
}

/** Returns the statuses of a cluster that was shut down cleanly. */
export const predictStoppedStatuses = <Status>(
  model: StatusPredictionModel<Status>,
  members: string[],
): Record<string, Status> => Object.fromEntries(members.map((name) => [name, model.stopped(name, members)]));

/** Removes the volatile fields from observed statuses, so that they can be stored in Pulumi's state. */
export function toStoredStatuses<Status extends MemberStatus>(
  model: StatusPredictionModel<Status>,
  observed: Record<string, Status>,
): Record<string, Status> {
  const all = Object.entries(observed);
  const withoutVolatileFields = (status: Status): Status => {
    const volatile = model.volatileFields(status, all);
    return Object.fromEntries(Object.entries(status).filter(([key]) => !volatile.includes(key))) as Status;
  };
  return Object.fromEntries(all.map(([name, status]) => [name, omitDefaultCaNames(withoutVolatileFields(status))]));
}

/**
 * Selects the members that need preflight checks, which are those with a new server. Maps each of them to how a failed
 * check is reported: at most as a `warning` if the member has data, and up to an `error` if it has none.
 */
export function selectMembersForPreflight<Status extends MemberStatus>(
  model: StatusPredictionModel<Status>,
  members: string[],
  observed: Record<string, Status>,
): Record<string, Severity> {
  const statuses = Object.values(observed);
  // Skip the checks for a cluster that has data and is down, so that they cannot delay its recovery.
  if (statuses.some(model.holdsData) && !statuses.some(model.isServing)) return {};
  const isNew = (status: Status | undefined) => status?.is === "down" && !status.mounted && !status.configured;
  const severityOf = (name: string): Severity => (model.holdsData(observed[name]!) ? "warning" : "error");
  return Object.fromEntries(members.filter((name) => isNew(observed[name])).map((name) => [name, severityOf(name)]));
}
