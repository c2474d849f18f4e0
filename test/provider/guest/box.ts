import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import type { Guest } from "../../../provider/guest/guest";
import { requireLeaseScript } from "../../../provider/guest/lease";

/** A guest's shell on this machine. Commands run as root with a private /run, so that nothing is left behind. */
export class Box {
  readonly folder = mkdtempSync(join(tmpdir(), "box-"));
  private readonly lease = join(this.folder, "run/datastores/lease");

  constructor() {
    mkdirSync(join(this.folder, "run"));
  }

  /** Returns the program and arguments that run a command in this box. */
  inside(...command: string[]): [string, string[]] {
    return [
      "unshare",
      [
        "--mount",
        "--propagation",
        "private",
        "/bin/sh",
        "-c",
        'mount --bind "$0" /run && exec "$@"',
        join(this.folder, "run"),
        ...command,
      ],
    ];
  }

  /** Returns a guest for the run `run` that executes commands directly, without SSH. */
  guest(run: string, said: string[] = []): Guest {
    const probe = async (command: string, input = "") =>
      (
        await execa(
          ...this.inside("/bin/bash", "--norc", "-euo", "pipefail", "-c", command),
          // A command that reads nothing may have ended before an empty input is written.
          { ...(input === "" ? { stdin: "ignore" } : { input }), stripFinalNewline: false },
        )
      ).stdout;
    return {
      name: "db-1",
      probe,
      run: (command, input) => probe(`${requireLeaseScript(run)}\n${command}`, input),
      write: () => Promise.reject(new Error("not in a box")),
      log: (line) => {
        said.push(line);
      },
    };
  }

  /** The lines of the lease file, or an empty list if there is none. */
  get held(): string[] {
    try {
      return readFileSync(this.lease, "utf8").trimEnd().split("\n");
    } catch {
      return [];
    }
  }

  /** Writes a lease for `run` that expires in `seconds`. */
  hold(run: string, seconds: number): void {
    const uptime = Math.floor(Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]));
    mkdirSync(join(this.folder, "run/datastores"), { recursive: true });
    writeFileSync(this.lease, `${run}\n${uptime + seconds}\nshop/test: create 3 members, on laptop\n`);
  }

  letGo(): void {
    rmSync(this.lease, { force: true });
  }

  end(): void {
    rmSync(this.folder, { recursive: true });
  }
}

/** Skips the suite unless it runs as root, which mount namespaces require. */
export function needsRoot(this: Mocha.Context): void {
  if (process.getuid?.() !== 0) this.skip();
}

/** Runs a command in a new mount namespace, so that its mounts disappear with it. */
export const withPrivateMounts = (command: string[], options?: execa.Options) =>
  execa("unshare", ["--mount", "--propagation", "private", ...command], options);
