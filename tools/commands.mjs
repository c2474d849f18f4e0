import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

// The terminal also sends Ctrl-C to the child processes, so ignore it and wait for them to exit. Other signals reach
// only this process, so forward them.
const children = new Set();
process.on("SIGINT", () => undefined);
for (const signal of ["SIGTERM", "SIGHUP"]) process.on(signal, () => children.forEach((child) => child.kill(signal)));

/** Runs a command and returns its exit status. */
async function runForStatus(command, args) {
  const child = spawn(command, args, { cwd: root, stdio: "inherit" });
  children.add(child);
  const [status, signal] = await once(child, "close");
  children.delete(child);
  return status ?? (signal === "SIGINT" ? 130 : 1);
}

/** Runs a command. If it fails, exits this process with the same status. */
export async function run(command, args) {
  const status = await runForStatus(command, args);
  if (status !== 0) process.exit(status);
}

/** Returns the Node.js arguments that run a TypeScript file of this repository. */
export const program = (file) => ["-r", "./tools/transpile.js", file];
