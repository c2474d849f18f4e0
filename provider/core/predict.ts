import type { Severity } from "../member/preflight";
import type { StatusModel } from "../member/model";
import type { MemberStatus } from "../member/status";
import { omitDefaultAuthorities } from "../security/authorities";

/**
 * Returns the statuses that a preview assumes: the stored ones, and healthy where none is stored. In a running cluster,
 * a member that was still starting counts as healthy too, because the run observes it again. A member that was never
 * reached counts as a new server, unless it is leaving.
 */
export function assumeStatuses<Status extends MemberStatus>(
  model: StatusModel<Status>,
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
export const stoppedStatuses = <Status>(model: StatusModel<Status>, members: string[]): Record<string, Status> =>
  Object.fromEntries(members.map((name) => [name, model.stopped(name, members)]));

/** Returns the observed statuses as they are stored in Pulumi's state, without their volatile fields. */
export function toStoredStatuses<Status extends MemberStatus>(
  model: StatusModel<Status>,
  observed: Record<string, Status>,
): Record<string, Status> {
  const all = Object.entries(observed);
  const withoutVolatileFields = (status: Status): Status => {
    const volatile = model.volatileFields(status, all);
    return Object.fromEntries(Object.entries(status).filter(([key]) => !volatile.includes(key))) as Status;
  };
  return Object.fromEntries(all.map(([name, status]) => [name, omitDefaultAuthorities(withoutVolatileFields(status))]));
}

/**
 * Returns the members whose hosts are new, each with the highest severity that its preflight findings may have. Only a
 * member without data may block the run. A cluster that has data and is down has no new hosts, so that no finding
 * delays its recovery.
 */
export function newHosts<Status extends MemberStatus>(
  model: StatusModel<Status>,
  members: string[],
  observed: Record<string, Status>,
): Record<string, Severity> {
  const statuses = Object.values(observed);
  if (statuses.some(model.holdsData) && !statuses.some(model.isServing)) return {};
  const isNew = (status: Status | undefined) => status?.is === "down" && !status.mounted && !status.configured;
  const severityOf = (name: string): Severity => (model.holdsData(observed[name]!) ? "warning" : "error");
  return Object.fromEntries(members.filter((name) => isNew(observed[name])).map((name) => [name, severityOf(name)]));
}
