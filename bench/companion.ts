import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { eventually } from "../provider/eventually";
import { begin } from "./interruption";

/**
 * A helper program that runs in a child process until it is stopped. It sends objects as messages, and their fields
 * are collected.
 */
export class Companion {
  readonly said: Record<string, unknown> = {};
  private readonly child: ChildProcess;

  constructor(
    private readonly who: string,
    file: string,
    args: string[] = [],
  ) {
    this.child = begin(() =>
      fork(file, args, { execArgv: file.endsWith(".ts") ? ["-r", require.resolve("../tools/transpile")] : [] }),
    );
    this.child.on("message", (message: object) => Object.assign(this.said, message));
    // Sending fails only when the process has ended, and the next wait reports that.
    this.child.on("error", () => undefined);
  }

  tell(message: object): void {
    this.child.send(message);
  }

  /** Waits until the process has sent a field. Throws if it or one of its dependencies ends first. */
  async says<T>(what: string, seconds: number, needs: Companion[] = []): Promise<T> {
    const missing = `${this.who} to send "${what}"`;
    await eventually(missing, { seconds, every: 100 }, async () => {
      if (what in this.said) return true;
      for (const each of [this, ...needs])
        if (!each.lives())
          throw new Error(
            `${each.who} ended (${each.child.signalCode ?? `exit code ${each.child.exitCode}`}) while we waited for ${missing}: see its output above`,
          );
      return `received so far: ${Object.keys(this.said).join(", ") || "nothing"}`;
    });
    return this.said[what] as T;
  }

  /** Kills the process and waits for its exit, which frees its ports. */
  async end(): Promise<void> {
    if (!this.lives()) return;
    const exit = once(this.child, "exit");
    this.child.kill("SIGKILL");
    await exit;
  }

  private lives(): boolean {
    return this.child.pid !== undefined && this.child.exitCode === null && this.child.signalCode === null;
  }
}
