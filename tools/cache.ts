import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { closeSync, existsSync, mkdirSync, openSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { type Progress, runWithProgress } from "./progress";

/** Returns the path of a folder in the cache, and creates the folder if it is missing. */
export function cacheFolder(...names: string[]): string {
  const { DATASTORES_CACHE, XDG_CACHE_HOME } = process.env;
  const root = DATASTORES_CACHE || join(XDG_CACHE_HOME || join(homedir(), ".cache"), "pulumi-openstack-datastores");
  const folder = join(root, ...names);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return folder;
}

/** Runs a build command. The command and its child processes are killed if the build is interrupted. */
export type RunCommand = (file: string, args: string[], options?: execa.Options) => Promise<execa.ExecaReturnValue>;

export interface CacheEntry {
  /** The kind of artifact, used as the folder name in the cache. */
  name: string;
  /** The text of the progress lines, such as "building the Pulumi engine". */
  title: string;
  /** The cache key: all inputs that affect the result, as plain JSON. A change builds a new entry. */
  from: unknown;
  /**
   * Fills the folder. An interrupted build is simply killed and removed, so it must start every process with `run` and
   * create mounts only in a private mount namespace.
   */
  build(folder: string, run: RunCommand): Promise<void>;
}

/**
 * Returns the folder of a cache entry, and builds it if it is missing. The build runs in a temporary folder that is
 * renamed on success, so an existing entry is always complete. Concurrent processes build an entry only once.
 */
export async function cached(entry: CacheEntry, progress: Progress): Promise<string> {
  const hash = createHash("sha256").update(JSON.stringify(entry.from)).digest("hex").slice(0, 16);
  const entryPath = join(cacheFolder(entry.name), hash);
  if (existsSync(entryPath)) return entryPath;
  await withFileLock(
    `${entryPath}.lock`,
    () => progress(`${entry.title}: waiting for another process to finish the same build`),
    async () => {
      if (existsSync(entryPath)) return;
      await runWithProgress(entry.title, progress, () => buildAtomically(entryPath, entry));
    },
  );
  return entryPath;
}

async function buildAtomically(entryPath: string, entry: CacheEntry): Promise<void> {
  const partial = `${entryPath}.partial`;
  remove(partial);
  mkdirSync(partial);
  await runInterruptibly(
    entry.title,
    () => remove(partial),
    async (run) => {
      await entry.build(partial, run);
      renameSync(partial, entryPath);
    },
  );
}

const terminationSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Runs a build, and kills its commands if this process receives a termination signal, which makes the build fail. After
 * cleaning up, raises the signal again, unless this process has other listeners that will handle it.
 */
async function runInterruptibly(
  title: string,
  cleanUp: () => void,
  action: (run: RunCommand) => Promise<void>,
): Promise<void> {
  const groups = new Set<number>();
  let receivedSignal: NodeJS.Signals | undefined;
  const kill = () => groups.forEach(killGroup);
  const onSignal = (signal: NodeJS.Signals) => {
    receivedSignal = signal;
    kill();
  };
  process.on("exit", kill);
  for (const signal of terminationSignals) process.on(signal, onSignal);
  try {
    await action(async (file, args, options) => {
      if (receivedSignal) throw new Error(`cannot start ${file} after receiving ${receivedSignal}`);
      return runInGroup(groups, file, args, options);
    });
  } catch (error) {
    throw receivedSignal ? new Error(`${title}: interrupted by ${receivedSignal}`) : error;
  } finally {
    process.off("exit", kill);
    for (const signal of terminationSignals) process.off(signal, onSignal);
    cleanUp();
    if (receivedSignal && process.listenerCount(receivedSignal) === 0) process.kill(process.pid, receivedSignal);
  }
}

/** Runs a command in its own process group, so that one signal reaches the command and all its children. */
async function runInGroup(groups: Set<number>, file: string, args: string[], options: execa.Options = {}) {
  const child = execa(file, args, { ...options, detached: true });
  const group = child.pid;
  if (group === undefined) return child;
  groups.add(group);
  try {
    return await child;
  } catch (error) {
    killGroup(group);
    throw error;
  } finally {
    groups.delete(group);
  }
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

/** Removes a path with `rm`, because `fs.rm` would descend into any mount that a build left behind. */
function remove(path: string): void {
  execFileSync("rm", ["--recursive", "--force", "--one-file-system", path]);
}

/** Runs `action` while holding an exclusive lock on the file. */
export async function withFileLock<T>(file: string, onWait: () => void, action: () => Promise<T>): Promise<T> {
  const release = await acquireFileLock(file, onWait);
  try {
    return await action();
  } finally {
    release();
  }
}

/**
 * Locks a file and returns a function that releases the lock. `flock` locks a descriptor inherited from this process,
 * so the lock lasts only while this process keeps the file open. A crash cannot leave a stale lock.
 */
export async function acquireFileLock(file: string, onWait: () => void): Promise<() => void> {
  const descriptor = openSync(file, "a", 0o600);
  try {
    const stdio: execa.Options["stdio"] = ["ignore", "ignore", "pipe", descriptor];
    const { exitCode } = await execa("flock", ["--exclusive", "--nonblock", "3"], { stdio, reject: false });
    if (exitCode !== 0) {
      onWait();
      await execa("flock", ["--exclusive", "3"], { stdio });
    }
    return () => closeSync(descriptor);
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}
