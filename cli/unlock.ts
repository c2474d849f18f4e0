import { reason } from "../provider/errors";
import { gripOf, letGo, type Command, type Grip } from "../provider/guest/lockHolder";
import { sh } from "../provider/guest/shell";
import type { Outputs } from "../provider/document/inputs";
import { everyone, flags, reached, type Where } from "./stack";
import { harmless } from "./text";

export interface Unlocked {
  /** One or more a member, and the way forward. */
  lines: string[];
  /** Nobody keeps any member, or none any more. */
  free: boolean;
}

/** Asks all guests of a cluster, side by side, who keeps them; with `force` it takes them from whoever does. */
export async function unlock(
  state: Outputs,
  force: boolean,
  where: Where,
  log: (line: string) => void,
): Promise<Unlocked> {
  const members = everyone(state);
  const { guests } = reached(state, log);
  try {
    const told = await Promise.all(
      members.map(async ({ name }) => {
        try {
          return wordsOf(await (force ? letGo : gripOf)(await guests.reach(name)), force);
        } catch (error) {
          return { lines: [`cannot be asked: ${reason(error)}`], free: false };
        }
      }),
    );
    const width = Math.max(...members.map(({ name }) => name.length));
    const free = told.every((each) => each.free);
    const lines = told.flatMap((each, index) =>
      each.lines.map((line) => `${members[index]!.name.padEnd(width)}  ${harmless(line)}`),
    );
    return { free, lines: free || force ? lines : [...lines, "", wayForward(state.owner.cluster, where)] };
  } finally {
    await guests.close();
  }
}

function wayForward(cluster: string, where: Where): string {
  const command = sh`npx pulumi-openstack-datastores unlock ${[cluster, "--force", ...flags(where)]}`;
  return `A lease ends by itself 30 s after its run, unless a command of that still runs. To end both, and with them a run that is alive:\n  ${command}`;
}

function wordsOf({ lease, commands }: Grip, force: boolean): Unlocked {
  const isAlive = lease !== undefined && lease.seconds > 0;
  const lines = commands.map((command) => wordsOfCommand(command, force));
  if (lease) lines.unshift(wordsOfLease(lease, force));
  return {
    lines: lines.length > 0 ? lines : ["free"],
    free: force ? commands.every(({ ended }) => ended) : !isAlive && commands.length === 0,
  };
}

function wordsOfLease({ title, seconds }: NonNullable<Grip["lease"]>, force: boolean): string {
  if (force) return `its lease is removed: ${title}`;
  return seconds > 0 ? `held by ${title}; its lease has ${seconds} s left` : `free: the lease has ended of ${title}`;
}

function wordsOfCommand({ pid, elapsed, words, ended }: Command, force: boolean): string {
  const what = `process ${pid}, for ${elapsed} now: ${words}`;
  if (!force) return `kept by ${what}`;
  if (ended === undefined) return `still kept by ${what}. Not even KILL ends it: it waits for a disk, or the like`;
  return ended === "KILL" ? `ended, only by KILL, ${what}` : `ended ${what}`;
}
