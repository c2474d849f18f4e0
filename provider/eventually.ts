import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { TimedOut } from "./errors";
import { isAskedToEnd } from "./interruption";

/** How far something has come, in numbers that grow while it goes on: `{ "MiB received": 5120 }`. */
export type Progress = Record<string, number>;

export interface WaitOptions {
  /** Seconds until the deadline. With `progress` they are counted from when something last moved. */
  seconds: number;
  /**
   * Milliseconds between two looks. Without it a wait looks less often the longer it lasts: each look starts a process
   * on a member, which takes time from its database.
   */
  every?: number;
  /** How many looks in a row must hold: databases flap after joining. */
  steady?: number;
  /** Called every 10 s with what is waited for. */
  log?: (line: string) => void;
  /**
   * Measures what goes on meanwhile. Each time that a number is higher than ever before, the deadline begins anew:
   * terabytes take as long as they take, while what starts over again and again and comes no further still ends.
   */
  progress?: () => Promise<Progress>;
}

/** Milliseconds between two lines of a wait, and between two measurements of its progress. */
export const tellEvery = 10_000;

/** Milliseconds between two looks. */
const pause = { shortest: 200, longest: 1000 };

/** The pause before the next look: a tenth of the wait so far, within those bounds. */
const pauseAfter = (milliseconds: number): number =>
  Math.min(Math.max(milliseconds / 10, pause.shortest), pause.longest);

/**
 * A wait ended because a person asked for it, by Ctrl-C. It is no deadline: nobody may take it for a sign that
 * something hangs.
 */
export class Interrupted extends Error {
  override name = "Interrupted";
  constructor(what: string, saw: string) {
    super(
      `ended as asked, while it waited for ${what}; last seen: ${saw}. What was begun on members goes on there; run \`pulumi up\` again: it plans from what it then sees`,
    );
  }
}

/** The waits that the current code runs in. Each holds the error that makes it pointless, once there is one. */
const enclosingWaits = new AsyncLocalStorage<{ failure?: Error }[]>();

/**
 * Makes the waits that the caller runs in fail with this error, unless their check succeeds. A check may mistake a
 * dropped connection for a database that does not answer yet, and would then repeat until its deadline.
 */
export function failEnclosingWaits(error: Error): void {
  for (const wait of enclosingWaits.getStore() ?? []) wait.failure ??= error;
}

/** Calls a check once. Throws if it does not succeed and has called `failEnclosingWaits`. */
async function checkOnce(check: () => Promise<true | string>): Promise<true | string> {
  const wait: { failure?: Error } = {};
  const saw = await enclosingWaits.run([...(enclosingWaits.getStore() ?? []), wait], check);
  if (saw !== true && wait.failure) throw wait.failure;
  return saw;
}

/**
 * Waits until `check` answers true. Any other answer says in words what it saw instead; the error at the deadline
 * quotes the last one.
 */
export async function eventually(
  what: string,
  { seconds, every, steady = 1, log, progress }: WaitOptions,
  check: () => Promise<true | string>,
): Promise<void> {
  const began = Date.now();
  const secondsSince = (time: number) => Math.round((Date.now() - time) / 1000);
  const course = new Course(progress);
  let held = 0;
  let lastSaid = began;
  const throwIfLate = async (saw: string) => {
    const isLate = () => secondsSince(course.moved) >= seconds;
    await course.measure(isLate());
    if (!isLate()) return;
    const lastSeen = course.words === "" ? saw : `${saw}${course.words}, and no more for ${seconds} s`;
    throw new TimedOut(what, Math.max(seconds, secondsSince(began)), lastSeen);
  };
  for (;;) {
    const saw = await checkOnce(check);
    held = saw === true ? held + 1 : 0;
    if (held >= steady) return;
    if (isAskedToEnd()) throw new Interrupted(what, saw === true ? "it held for a moment" : saw);
    if (saw !== true) {
      await throwIfLate(saw);
      if (log && Date.now() - lastSaid >= tellEvery) {
        lastSaid = Date.now();
        log(`waiting for ${what}: ${saw}${course.words} (${secondsSince(began)} s)`);
      }
    }
    await sleep(every ?? (held > 0 ? pause.shortest : pauseAfter(Date.now() - began)));
  }
}

/** What was measured of a wait: the furthest that each number has come, and when one last came further. */
class Course {
  moved = Date.now();
  private measured = this.moved;
  private readonly furthest: Progress = {};

  constructor(private readonly progress?: () => Promise<Progress>) {}

  /** Measures when it is time to, or when it is the last chance. */
  async measure(last: boolean): Promise<void> {
    if (!this.progress || (!last && Date.now() - this.measured < tellEvery)) return;
    const now = Object.entries(await this.progress());
    this.measured = Date.now();
    const further = now.filter(([key, value]) => value > (this.furthest[key] ?? -Infinity));
    if (further.length > 0) this.moved = this.measured;
    Object.assign(this.furthest, Object.fromEntries(further));
  }

  get words(): string {
    const all = Object.entries(this.furthest).map(([key, value]) => `${value} ${key}`);
    return all.length === 0 ? "" : `, ${all.join(", ")}`;
  }
}
