import type { MemberVersions } from "./versions";
import type { Step } from "./step";
import { noServerChanges, type PendingServerChanges } from "./spec";

/**
 * Checks whether a step briefly takes a serving member out of service. Steps on members that are down or unresponsive
 * do not count, because those are already out of service and the rest of the cluster is waiting for them.
 */
export const takesMemberOutOfService = ({ do: action, argument }: Pick<Step, "do" | "argument">): boolean =>
  ["restart", "resize", "rebuild"].includes(action) && argument !== "idle" && argument !== "silent";

/** The status fields that a rollout reads. All datastores have them. */
interface RolloutStatus {
  is: string;
  configured?: boolean;
  current?: boolean;
  hasHadData?: boolean;
}

/**
 * Checks whether all desired members are up and none is leaving. A canary is meaningful only then. Otherwise the change
 * is applied to all members, and stops at the first one that fails.
 */
export const areAllMembersUp = (members: string[], observed: Record<string, unknown>): boolean =>
  members.every((name) => (observed[name] as RolloutStatus | undefined)?.is === "up") &&
  Object.keys(observed).every((name) => members.includes(name));

/**
 * Returns the members whose change is deferred until after the canary, if no member has the new settings, flavor or
 * image yet. Once one member has the change, the rollout continues, and a revert is not deferred either.
 *
 * The canary is the last member: a preview must name it without knowing which member clients write to, and most clients
 * connect to the first.
 */
export function deferredByCanary(
  members: string[],
  observed: Record<string, unknown>,
  pending: PendingServerChanges = noServerChanges,
): string[] {
  if (
    !areAllMembersUp(members, observed) ||
    !members.every((name) => hasPendingChange(name, observed[name] as RolloutStatus, pending))
  )
    return [];
  return members.slice(0, -1);
}

/**
 * Returns the deferred members for a run that resumes an interrupted one. The canary may be down or already changed,
 * and the other members stay deferred if none of them has received the change.
 */
export function stillDeferredByCanary(
  members: string[],
  observed: Record<string, unknown>,
  pending: PendingServerChanges,
): string[] {
  const others = members.slice(0, -1);
  const { [members.at(-1)!]: canary, ...rest } = observed as Record<string, RolloutStatus>;
  const isUntouched =
    areAllMembersUp(others, rest) && others.every((name) => hasPendingChange(name, rest[name]!, pending));
  return isUntouched && canary?.hasHadData === true ? others : [];
}

const hasPendingChange = (
  name: string,
  { configured, current }: RolloutStatus,
  { resize, rebuild }: PendingServerChanges,
): boolean => configured === false || current === false || name in resize || name in rebuild;

/**
 * Returns the statuses with the deferred members shown as up to date, so that the planner leaves them alone. Their
 * versions are dropped, and their packages count as installed even if they are not of the desired version.
 */
export const maskDeferredChanges = <Status>(
  deferred: string[],
  observed: Record<string, Status>,
): Record<string, Status> =>
  Object.fromEntries(
    Object.entries(observed).map(([name, status]) => {
      if (!deferred.includes(name)) return [name, status];
      const { version, writtenBy: _, ...rest } = status as Status & RolloutStatus & MemberVersions;
      return [
        name,
        {
          ...rest,
          configured: true,
          ...(version !== undefined && { installed: true }),
          ...(rest.current === undefined ? {} : { current: true }),
        } as Status,
      ];
    }),
  );

/** Returns the pending server changes of the members that are not deferred. */
export function pendingChangesExcept(
  deferred: string[],
  { resize, rebuild }: PendingServerChanges,
): PendingServerChanges {
  const others = (pending: Record<string, string>) =>
    Object.fromEntries(Object.entries(pending).filter(([name]) => !deferred.includes(name)));
  return { resize: others(resize), rebuild: others(rebuild) };
}
