import { errorMessage } from "../provider/errors";
import {
  readGuestLockStatus,
  forceUnlockGuest,
  type CommandHoldingLock,
  type GuestLockStatus,
} from "../provider/guest/lockHolder";
import { sh } from "../provider/guest/shell";
import type { Outputs } from "../provider/document/inputs";
import { membersIncludingRemovals, stackSelectionFlags, connectToStoredCluster, type StackLocation } from "./stack";
import { stripControlCharacters } from "./statusText";

export interface UnlockResult {
  /** The output: at least one line per member, followed by advice if the cluster is locked. */
  lines: string[];
  /** Whether all members are unlocked. */
  free: boolean;
}

/** Reports the lock holder of each member, querying them in parallel. With `force`, also releases the locks. */
export async function inspectOrReleaseLocks(
  state: Outputs,
  force: boolean,
  where: StackLocation,
  log: (line: string) => void,
): Promise<UnlockResult> {
  const members = membersIncludingRemovals(state);
  const { guests } = connectToStoredCluster(state, log);
  try {
    const results = await Promise.all(
      members.map(async ({ name }) => {
        try {
          return describeLock(await (force ? forceUnlockGuest : readGuestLockStatus)(await guests.reach(name)), force);
        } catch (error) {
          return { lines: [`cannot check the lock: ${errorMessage(error)}`], free: false };
        }
      }),
    );
    const width = Math.max(...members.map(({ name }) => name.length));
    const free = results.every((each) => each.free);
    const lines = results.flatMap((each, index) =>
      each.lines.map((line) => `${members[index]!.name.padEnd(width)}  ${stripControlCharacters(line)}`),
    );
    return { free, lines: free || force ? lines : [...lines, "", forceUnlockHint(state.owner.cluster, where)] };
  } finally {
    await guests.close();
  }
}

function forceUnlockHint(cluster: string, where: StackLocation): string {
  const command = sh`npx pulumi-openstack-datastores unlock ${[cluster, "--force", ...stackSelectionFlags(where)]}`;
  return `A lease expires 30 s after its run ends, unless one of the run's commands is still running.\nTo remove the leases and terminate those commands now, which also stops an active run:\n  ${command}`;
}

function describeLock({ lease, commands }: GuestLockStatus, force: boolean): UnlockResult {
  const isAlive = lease !== undefined && lease.seconds > 0;
  const lines = commands.map((command) => describeCommand(command, force));
  if (lease) lines.unshift(describeLease(lease, force));
  return {
    lines: lines.length > 0 ? lines : ["free"],
    free: force ? commands.every(({ ended }) => ended) : !isAlive && commands.length === 0,
  };
}

function describeLease({ title, seconds }: NonNullable<GuestLockStatus["lease"]>, force: boolean): string {
  if (force) return `removed the lease of ${title}`;
  return seconds > 0 ? `held by ${title}; the lease expires in ${seconds} s` : `free; expired lease of ${title}`;
}

function describeCommand({ pid, elapsed, words, ended }: CommandHoldingLock, force: boolean): string {
  const description = `process ${pid} (running for ${elapsed}): ${words}`;
  if (!force) return `locked by ${description}`;
  if (ended === undefined)
    return `still locked by ${description}. The process survived KILL, so it is probably blocked on disk I/O`;
  return ended === "KILL" ? `terminated with KILL: ${description}` : `terminated ${description}`;
}
