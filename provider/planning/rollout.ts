import type { Versioned } from "./versions";
import type { Step } from "./step";
import { noServerChanges, type PendingServerChanges } from "./spec";

/**
 * Steps for which a member that serves is away for a moment. One that is down, or answers nobody, is away already, and
 * all wait for it.
 */
export const takesAway = ({ do: act, argument: what }: Pick<Step, "do" | "argument">): boolean =>
  ["restart", "resize", "rebuild"].includes(act) && what !== "idle" && what !== "silent";

/** What all datastores tell of a member in the same words. */
interface Told {
  is: string;
  configured?: boolean;
  current?: boolean;
  hasHadData?: boolean;
}

/**
 * Whether a canary can tell anything: all are there and run, and nobody leaves. Else a change goes on to its end, and
 * stops where one member fails.
 */
export const isWell = (members: string[], observed: Record<string, unknown>): boolean =>
  members.every((name) => (observed[name] as Told | undefined)?.is === "up") &&
  Object.keys(observed).every((name) => members.includes(name));

/**
 * Pure: whom a canary keeps back, where none of the members has got the new settings, flavor or image yet. The last is
 * the canary: a preview must name it, which does not know whom clients write to, and most clients go to who comes
 * first. Once one has the settings the change goes on; so does one that is taken back.
 */
export function deferredByCanary(
  members: string[],
  observed: Record<string, unknown>,
  pending: PendingServerChanges = noServerChanges,
): string[] {
  if (!isWell(members, observed) || !members.every((name) => waits(name, observed[name] as Told, pending))) return [];
  return members.slice(0, -1);
}

/**
 * Like `keptBack`, for a run that resumes an interrupted one. The canary may be down or already changed, and the other
 * members are still kept back if none of them has received the change.
 */
export function stillKeptBack(
  members: string[],
  observed: Record<string, unknown>,
  pending: PendingServerChanges,
): string[] {
  const others = members.slice(0, -1);
  const { [members.at(-1)!]: canary, ...rest } = observed as Record<string, Told>;
  const isUntouched = isWell(others, rest) && others.every((name) => waits(name, rest[name]!, pending));
  return isUntouched && canary?.hasHadData === true ? others : [];
}

const waits = (name: string, { configured, current }: Told, { resize, rebuild }: PendingServerChanges): boolean =>
  configured === false || current === false || name in resize || name in rebuild;

/**
 * What is seen of members that are kept back is taken for what is wanted, and their version for as good as any:
 * packages of another were not those that are wanted.
 */
export const without = <Seen>(deferred: string[], observed: Record<string, Seen>): Record<string, Seen> =>
  Object.fromEntries(
    Object.entries(observed).map(([name, status]) => {
      if (!deferred.includes(name)) return [name, status];
      const { version, writtenBy: _, ...rest } = status as Seen & Told & Versioned;
      return [
        name,
        {
          ...rest,
          configured: true,
          ...(version !== undefined && { installed: true }),
          ...(rest.current === undefined ? {} : { current: true }),
        } as Seen,
      ];
    }),
  );

/** What is due of those that are not kept back. */
export function dueWithout(deferred: string[], { resize, rebuild }: PendingServerChanges): PendingServerChanges {
  const others = (pending: Record<string, string>) =>
    Object.fromEntries(Object.entries(pending).filter(([name]) => !deferred.includes(name)));
  return { resize: others(resize), rebuild: others(rebuild) };
}
