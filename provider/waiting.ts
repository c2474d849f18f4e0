import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { TimedOut } from "./errors";
import { isRunCancelled } from "./interruption";

/** Counters that increase while an operation makes progress, such as `{ "MiB received": 5120 }`. */
export type ProgressCounters = Record<string, number>;

export interface WaitOptions {
  /** The timeout in seconds. With `progress`, it counts from the last time that a counter increased. */
  seconds: number;
  /**
   * The interval between checks, in milliseconds. By default the interval grows as the wait goes on, because each check
   * starts a process on a member and takes CPU time from the database.
   */
  every?: number;
  /** The number of consecutive checks that must succeed. Databases can flap after joining. */
  steady?: number;
  /** A function that receives a status line every 10 seconds. */
  log?: (line: string) => void;
  /**
   * Measures the operation's progress. The timeout restarts whenever a counter reaches a new maximum. A large transfer
   * can therefore take as long as it needs, but a transfer that keeps starting over still times out.
   */
  progress?: () => Promise<ProgressCounters>;
}

/** How often a wait logs its status and measures its progress, in milliseconds. */
export const progressLogIntervalMs = 10_000;

/** The bounds of the interval between checks, in milliseconds. */
const pollInterval = { shortest: 200, longest: 1000 };

/** Returns the delay before the next check: a tenth of the time waited so far, clamped to `pollInterval`. */
const pollDelay = (milliseconds: number): number =>
  Math.min(Math.max(milliseconds / 10, pollInterval.shortest), pollInterval.longest);

/**
 * The error for a wait that the user cancelled with Ctrl-C. It is not a timeout, so callers must not treat it as a sign
 * that something hangs.
 */
export class WaitCancelled extends Error {
  override name = "Interrupted";
  constructor(description: string, result: string) {
    super(
      `cancelled while waiting for ${description}; last seen: ${result}. Operations that have already started continue on the members. Run \`pulumi up\` again to resume`,
    );
  }
}

/** The `waitUntil` calls in the current async call stack, outermost first. Setting a call's `failure` aborts it. */
const enclosingWaits = new AsyncLocalStorage<{ failure?: Error }[]>();

/**
 * Aborts the `waitUntil` call from whose `check` callback this function is called, and any outer `waitUntil` calls.
 * Each of them throws `error`, unless its `check` still returns true.
 *
 * Use this when a connection drops. A check could mistake the lost connection for a database that is not ready yet, and
 * keep polling until the timeout.
 */
export function abortEnclosingWaits(error: Error): void {
  for (const wait of enclosingWaits.getStore() ?? []) wait.failure ??= error;
}

/** Runs `check` once. Throws if `check` called `abortEnclosingWaits` and did not return true. */
async function checkOnce(check: () => Promise<true | string>): Promise<true | string> {
  const wait: { failure?: Error } = {};
  const result = await enclosingWaits.run([...(enclosingWaits.getStore() ?? []), wait], check);
  if (result !== true && wait.failure) throw wait.failure;
  return result;
}

/**
 * Polls until `check` returns true. While the condition is not met, `check` returns a description of the current state.
 * On a timeout, the error quotes the last description.
 */
export async function waitUntil(
  description: string,
  { seconds, every, steady = 1, log, progress }: WaitOptions,
  check: () => Promise<true | string>,
): Promise<void> {
  const startedAt = Date.now();
  const secondsSince = (time: number) => Math.round((Date.now() - time) / 1000);
  const tracker = new ProgressTracker(progress);
  let successes = 0;
  let lastLoggedAt = startedAt;
  const throwIfLate = async (result: string) => {
    const isLate = () => secondsSince(tracker.lastIncreaseAt) >= seconds;
    await tracker.measure(isLate());
    if (!isLate()) return;
    const lastSeen = tracker.summary === "" ? result : `${result}${tracker.summary}, with no progress for ${seconds} s`;
    throw new TimedOut(description, Math.max(seconds, secondsSince(startedAt)), lastSeen);
  };
  for (;;) {
    const result = await checkOnce(check);
    successes = result === true ? successes + 1 : 0;
    if (successes >= steady) return;
    if (isRunCancelled())
      throw new WaitCancelled(description, result === true ? "the condition was met, but not yet stable" : result);
    if (result !== true) {
      await throwIfLate(result);
      if (log && Date.now() - lastLoggedAt >= progressLogIntervalMs) {
        lastLoggedAt = Date.now();
        log(`waiting for ${description}: ${result}${tracker.summary} (${secondsSince(startedAt)} s)`);
      }
    }
    await sleep(every ?? (successes > 0 ? pollInterval.shortest : pollDelay(Date.now() - startedAt)));
  }
}

/** Tracks the progress of a wait: the maximum of each counter, and the last time that one increased. */
class ProgressTracker {
  lastIncreaseAt = Date.now();
  private lastMeasuredAt = this.lastIncreaseAt;
  private readonly maximums: ProgressCounters = {};

  constructor(private readonly progress?: () => Promise<ProgressCounters>) {}

  /** Measures the progress if the interval has passed, or if the wait is about to time out. */
  async measure(isLastChance: boolean): Promise<void> {
    if (!this.progress || (!isLastChance && Date.now() - this.lastMeasuredAt < progressLogIntervalMs)) return;
    const counters = Object.entries(await this.progress());
    this.lastMeasuredAt = Date.now();
    const increased = counters.filter(([key, value]) => value > (this.maximums[key] ?? -Infinity));
    if (increased.length > 0) this.lastIncreaseAt = this.lastMeasuredAt;
    Object.assign(this.maximums, Object.fromEntries(increased));
  }

  get summary(): string {
    const parts = Object.entries(this.maximums).map(([key, value]) => `${value} ${key}`);
    return parts.length === 0 ? "" : `, ${parts.join(", ")}`;
  }
}

/**
 * Returns a function that adds up the work of tasks that come and go, such as streams. It takes the present counter of
 * each task, by a key that identifies the task, and returns the total of all tasks that it has ever been given.
 */
export function createTaskTotal(): (counters: [task: string, done: number][]) => number {
  const maximums = new Map<string, number>();
  return (counters) => {
    for (const [task, done] of counters) maximums.set(task, Math.max(done, maximums.get(task) ?? 0));
    return [...maximums.values()].reduce((sum, done) => sum + done, 0);
  };
}
