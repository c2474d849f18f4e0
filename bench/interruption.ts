import type { ChildProcess } from "node:child_process";

/** The running child processes, and whether each leads its own process group. */
const running = new Map<ChildProcess, boolean>();
let signalReceived = false;

/** Returns whether a signal has been received. */
export const interrupted = (): boolean => signalReceived;

/**
 * Handles signals by stopping the child processes and refusing to start new ones. The measurement then fails, and its
 * caller cleans up.
 */
export function handleSignals(log: (line: string) => void): void {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => {
      if (!signalReceived) log("interrupted: stopping the running processes, then cleaning up");
      signalReceived = true;
      // A terminal sends Ctrl-C to the whole process group. Other signals reach only this process.
      for (const [child, leads] of running)
        if (leads) killGroup(child);
        else if (signal !== "SIGINT") child.kill("SIGINT");
    });
}

export function throwIfInterrupted(): void {
  if (signalReceived) throw new Error("interrupted");
}

/** Starts a process that is stopped on a signal. If it `leads` a process group, the group is killed when it exits. */
export function startInterruptible<T extends ChildProcess>(start: () => T, leads = false): T {
  throwIfInterrupted();
  const child = start();
  running.set(child, leads);
  child.once("exit", () => {
    running.delete(child);
    if (leads) killGroup(child);
  });
  return child;
}

function killGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
