import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { waitUntil } from "../provider/waiting";
import { startInterruptible } from "./interruption";

/**
 * A helper program that runs in a child process until it is stopped. It sends objects as messages, and their fields
 * are collected.
 */
export class HelperProcess {
  readonly received: Record<string, unknown> = {};
  private readonly child: ChildProcess;

  constructor(
    private readonly description: string,
    file: string,
    args: string[] = [],
  ) {
    this.child = startInterruptible(() =>
      fork(file, args, { execArgv: file.endsWith(".ts") ? ["-r", require.resolve("../tools/transpile")] : [] }),
    );
    this.child.on("message", (message: object) => Object.assign(this.received, message));
    // Sending fails only when the process has ended, and the next wait reports that.
    this.child.on("error", () => undefined);
  }

  send(message: object): void {
    this.child.send(message);
  }

  /** Waits until the process has sent a field. Throws if it or one of its dependencies ends first. */
  async waitFor<T>(field: string, seconds: number, dependencies: HelperProcess[] = []): Promise<T> {
    const missing = `${this.description} to send "${field}"`;
    await waitUntil(missing, { seconds, every: 100 }, async () => {
      if (field in this.received) return true;
      for (const each of [this, ...dependencies])
        if (!each.isRunning())
          throw new Error(
            `${each.description} ended (${each.child.signalCode ?? `exit code ${each.child.exitCode}`}) while we waited for ${missing}: see its output above`,
          );
      return `received so far: ${Object.keys(this.received).join(", ") || "nothing"}`;
    });
    return this.received[field] as T;
  }

  /** Kills the process and waits for its exit, which frees its ports. */
  async end(): Promise<void> {
    if (!this.isRunning()) return;
    const exit = once(this.child, "exit");
    this.child.kill("SIGKILL");
    await exit;
  }

  private isRunning(): boolean {
    return this.child.pid !== undefined && this.child.exitCode === null && this.child.signalCode === null;
  }
}
