import type { MemberVersions } from "./versions";
import type { Step } from "./step";
import { noServerChanges, type PendingServerChanges } from "./spec";

/**
 * Checks whether a step briefly takes a working member out of service. A step on a member that is down or unresponsive
 * does not count, because that member is already out of service.
 */
export const takesMemberOutOfService = ({ do: action, argument }: Pick<Step, "do" | "argument">): boolean =>
  ["restart", "resize", "rebuild", "shutdown", "upgrade-system"].includes(action) &&
  argument !== "idle" &&
  argument !== "silent";

/** The status fields that a rollout reads. All datastores have them. */
interface RolloutStatus {
  is: string;
  configured?: boolean;
  current?: boolean;
  hasHadData?: boolean;
  addOns?: { system?: string; modules?: string };
}

/**
 * Checks whether all desired members are up and no member is being removed. A canary rollout starts only if this is
 * true. If it is false, one run changes all members, and stops at the first member that fails.
 */
export const areAllMembersUp = (members: string[], observed: Record<string, unknown>): boolean =>
  members.every((name) => (observed[name] as RolloutStatus | undefined)?.is === "up") &&
  Object.keys(observed).every((name) => members.includes(name));

/**
 * Returns the members that a canary rollout leaves unchanged until the next run: all except the last member.
 *
 * The list is empty unless every member is up and still needs the new settings, flavor or image. Once the canary has
 * been changed, the list is therefore empty. The next run then changes all other members, or reverts the canary.
 *
 * The canary is the last member, because most clients connect to the first. A preview cannot find out which member the
 * clients really use.
 */
export function membersWaitingForCanary(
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
 * Like `membersWaitingForCanary`, for a run that resumes an interrupted one. The canary (the last member) may then be
 * down or already changed. Returns all other members if they are all up and still need the change, and the canary is
 * not a new member. Otherwise returns an empty list.
 */
export function membersWaitingForCanaryOnResume(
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
  { configured, current, addOns }: RolloutStatus,
  { resize, rebuild }: PendingServerChanges,
): boolean =>
  configured === false ||
  current === false ||
  name in resize ||
  name in rebuild ||
  (addOns?.system ?? addOns?.modules) !== undefined;

/**
 * Returns the statuses, with the members in `deferred` made to look up to date, so that the planner changes only the
 * canary. The versions of those members are removed too, so that no major upgrade is planned for them.
 */
export const hideChangesWaitingForCanary = <Status>(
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
          ...(rest.addOns && { addOns: { ...rest.addOns, system: undefined, modules: undefined } }),
        } as Status,
      ];
    }),
  );

/** Returns the pending resizes and rebuilds, leaving out those of the members listed in `deferred`. */
export function omitDeferredServerChanges(
  deferred: string[],
  { resize, rebuild }: PendingServerChanges,
): PendingServerChanges {
  const others = (pending: Record<string, string>) =>
    Object.fromEntries(Object.entries(pending).filter(([name]) => !deferred.includes(name)));
  return { resize: others(resize), rebuild: others(rebuild) };
}
