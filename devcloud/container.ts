import execa from "execa";
import { existsSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "./eventually";
import type { NetworkLayout } from "./network";

/**
 * The namespaces in which the devcloud runs, identified by their init process. When it exits, all others are killed.
 */
export interface Container {
  pid: number;
  place: NetworkLayout;
}

export const supervisorSocket = "/run/supervisor.sock";

const recordFile = (folder: string) => join(folder, "container.json");

/** Returns a process's start time (field 22 of /proc/<pid>/stat), which identifies it even if its PID is reused. */
function startTime(pid: number): string | undefined {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8").replace(/.*\) /s, "").split(" ")[19];
  } catch {
    return undefined;
  }
}

/** Returns the container of the devcloud in `folder`, if it is running. */
export function findRunningContainer(folder: string): Container | undefined {
  try {
    const { pid, place, started } = JSON.parse(readFileSync(recordFile(folder), "utf8")) as Container & {
      started: string;
    };
    return startTime(pid) === started ? { pid, place } : undefined;
  } catch {
    return undefined;
  }
}

/** The folders that `container/enter.sh` mounts. */
export interface Mounts {
  tree: string;
  packages: string;
  /** The guest images as NAME=PATH, such as debian-12=/…. */
  images: string[];
}

/** Starts the container and waits for its supervisor. It runs in its own session, so Ctrl-C does not reach it. */
export async function startContainer(
  folder: string,
  place: NetworkLayout,
  { tree, packages, images }: Mounts,
): Promise<Container> {
  const log = join(folder, "log", "container.log");
  const output = openSync(log, "a");
  const enter = [
    "bash",
    join(__dirname, "container", "enter.sh"),
    place.link,
    tree,
    folder,
    __dirname,
    packages,
    `${process.pid}`,
    ...images,
  ];
  const outer = execa("unshare", ["--mount", "--pid", "--net", "--uts", "--ipc", "--fork", "--kill-child", ...enter], {
    detached: true,
    stdio: ["ignore", output, output],
    reject: false,
  });
  outer.unref();
  const exited = outer.then(() => {
    throw new Error(`the container exited: ${readFileSync(log, "utf8").trim().split("\n").pop()} (${log})`);
  });
  return Promise.race([exited, waitForSupervisor(folder, place, outer.pid!)]);
}

async function waitForSupervisor(folder: string, place: NetworkLayout, outer: number): Promise<Container> {
  const pid = await eventually("the container's init process", 10, async () => {
    const [child] = readFileSync(`/proc/${outer}/task/${outer}/children`, "utf8").split(" ");
    return child ? Number(child) : undefined;
  });
  writeFileSync(recordFile(folder), JSON.stringify({ pid, place, started: startTime(pid) }), { mode: 0o600 });
  // Until pivot_root, the container shares the host's root, where the socket could belong to the host's supervisor.
  const container: Container = { pid, place };
  const files = ["/etc/devcloud", supervisorSocket].map((path) => containerPathOnHost(container, path));
  await eventually("the container's supervisor", 30, async () => files.every((file) => existsSync(file)) || undefined);
  return container;
}

/** Returns the host path of a file in the container. */
export const containerPathOnHost = ({ pid }: Container, path: string) => `/proc/${pid}/root${path}`;

/** Kills every process in the container, which also removes its mounts, links, firewall rules and bridges. */
export async function stopContainer(folder: string): Promise<void> {
  const container = findRunningContainer(folder);
  if (container) {
    process.kill(container.pid, "SIGKILL");
    await eventually("the container to exit", 30, async () => (findRunningContainer(folder) ? undefined : true));
  }
  rmSync(recordFile(folder), { force: true });
}

/** Runs a command in the container, as root. */
export const exec = ({ pid }: Container, command: string[], options: execa.Options = {}) =>
  execa(
    "nsenter",
    [
      "--target",
      `${pid}`,
      "--mount",
      "--pid",
      "--net",
      "--uts",
      "--ipc",
      "--",
      "env",
      "--ignore-environment",
      "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
      "LC_ALL=C.UTF-8",
      "HOME=/root",
      ...command,
    ],
    { stdin: "ignore", ...options },
  );

/** Runs a shell command in the container and returns its output. */
export const runShell = async (container: Container, line: string, options: execa.Options = {}): Promise<string> =>
  (await exec(container, ["bash", "--norc", "-c", line], options)).stdout;
