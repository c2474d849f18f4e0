import type { Progress } from "../tools/progress";
import { type Container, exec, runShell } from "./container";
import { type Daemon, controlPlaneDaemons, type Job, setupJobs } from "./daemons";
import { startDaemon } from "./supervisor";

/**
 * Starts every daemon and runs every job, each as soon as its dependencies are ready. Daemons that are already running
 * only get a readiness check. If `isSeeded` is true, one-time jobs are skipped, because the state folder has their
 * results. With `only`, just the named daemons and their dependencies start.
 */
export async function startAll(
  container: Container,
  isSeeded: boolean,
  progress: Progress,
  only?: string[],
): Promise<void> {
  const startedTasks = new Map<string, Promise<void>>();
  const tasks: readonly (Daemon | Job)[] = [...controlPlaneDaemons(container.place), ...setupJobs(container.place)];
  const ensureReady = (name: string): Promise<void> => {
    const found = tasks.find((task) => task.name === name);
    if (!found) throw new Error(`cannot find a daemon or job named ${name}`);
    const promise = startedTasks.get(name) ?? startTask(found);
    startedTasks.set(name, promise);
    return promise;
  };
  const startTask = async (task: Daemon | Job) => {
    await Promise.all(task.needs.map(ensureReady));
    const start = Date.now();
    await ("run" in task ? runJob(container, task, isSeeded) : startAndWait(container, task));
    progress(`${task.name} ${((Date.now() - start) / 1000).toFixed(1)} s`);
  };
  await Promise.all((only ?? tasks.map(({ name }) => name)).map(ensureReady));
}

async function startAndWait(container: Container, daemon: Daemon): Promise<void> {
  await startDaemon(container, daemon.name);
  if (daemon.ready) await withLogOnFailure(container, daemon.name, () => waitUntilReady(container, daemon));
}

/** Waits until a daemon is ready. */
export const waitUntilReady = (container: Container, daemon: Daemon) =>
  exec(container, ["timeout", "240", "bash", "--norc", "-c", daemon.ready ?? "true"]);

async function runJob(container: Container, job: Job, isSeeded: boolean): Promise<void> {
  if (job.once && isSeeded) return;
  await withLogOnFailure(container, job.name, () =>
    runShell(container, `${job.run} >/var/log/devcloud/${job.name}.log 2>&1`, { timeout: 240_000 }),
  );
}

/** Runs `action`. If it fails, throws an error with the last lines of the daemon's or job's log. */
async function withLogOnFailure(container: Container, name: string, action: () => Promise<unknown>): Promise<void> {
  try {
    await action();
  } catch (error) {
    const log = `/var/log/devcloud/${name}.log`;
    const lastLines = await runShell(container, `tail --lines=8 ${log}`).catch(() => "");
    throw new Error(
      `${name} failed; last lines of .devcloud${log.replace("/var/log/devcloud", "/log")}:\n${lastLines}`,
      {
        cause: error,
      },
    );
  }
}
