import { setTimeout as sleep } from "node:timers/promises";

/** A client's statistics during an operation on its cluster. */
export interface Fared {
  rows: number;
  /** Milliseconds of the longest time without an acknowledged row. */
  longestGap: number;
  seconds: number;
}

/** A client's interface to a database. */
export interface Database {
  /** Milliseconds between two rows, where the usual pace would take too much of the machine. */
  readonly pause?: number;
  /** Writes one row, with a timeout in milliseconds. Throws if the write is not acknowledged. */
  put(id: number, waitOptions: number): Promise<void>;
  /** Called after a failed write, so that the next one can use another member. */
  failed(): void;
  end(): void;
}

/** Milliseconds between two rows. */
const pause = 15;
export const mostASecond = 1000 / pause;

/**
 * A client that writes one row after another. A row counts only if the server acknowledged it, because the outcome of
 * an interrupted write is unknown.
 */
export class Writer {
  private acknowledged: number[] = [];
  /** The time of each acknowledgement, in milliseconds. */
  private readonly times: number[] = [];
  private id = 0;
  private running = true;
  /** The timeout of one write, in milliseconds. */
  patience = 15_000;
  /** The number of writes that were not acknowledged. */
  failures = 0;
  private lastFailure = "none";
  private last = Date.now();
  private phase = { began: Date.now(), rows: 0, longestGap: 0 };
  private readonly loop: Promise<void>;

  constructor(private readonly database: Database) {
    this.loop = this.write();
  }

  /** Returns the statistics since the last call. */
  fared(): Fared {
    const { began, rows, longestGap } = this.phase;
    const now = Date.now();
    this.phase = { began: now, rows: 0, longestGap: 0 };
    return { rows, longestGap: Math.max(longestGap, now - Math.max(this.last, began)), seconds: (now - began) / 1000 };
  }

  /** The message of the last failure. */
  get failure(): string {
    return this.lastFailure;
  }

  /** The ids of all rows acknowledged so far. */
  soFar(): number[] {
    return [...this.acknowledged];
  }

  /** Returns the time of the first acknowledgement after `time`. */
  firstAfter(time: number): number {
    const first = this.times.find((each) => each > time);
    if (first === undefined) throw new Error(`no row was acknowledged since ${new Date(time).toISOString()}`);
    return first;
  }

  /** Returns the time at which a row was acknowledged. */
  timeOf(id: number): number {
    return this.times[this.acknowledged.indexOf(id)]!;
  }

  /** Stops tracking rows that are known to be lost. */
  forget(lost: { id: number }[]): void {
    const ids = new Set(lost.map(({ id }) => id));
    this.acknowledged = this.acknowledged.filter((id) => !ids.has(id));
  }

  /** Stops writing, but keeps the connection so that the rows can still be checked. */
  async stop(): Promise<void> {
    this.running = false;
    await this.loop;
  }

  async end(): Promise<void> {
    await this.stop();
    this.database.end();
  }

  private async write(): Promise<void> {
    while (this.running) {
      const id = ++this.id;
      try {
        await this.database.put(id, this.patience);
        const now = Date.now();
        this.phase.longestGap = Math.max(this.phase.longestGap, now - Math.max(this.last, this.phase.began));
        this.phase.rows += 1;
        this.last = now;
        this.acknowledged.push(id);
        this.times.push(now);
        await sleep(this.database.pause ?? pause);
      } catch (error) {
        this.failures += 1;
        this.lastFailure = String(error);
        this.database.failed();
        await sleep(100);
      }
    }
  }
}
