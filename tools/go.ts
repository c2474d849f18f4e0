import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { cached, cacheFolder, locked, type Run } from "./cache";
import type { Progress } from "./progress";

/** Programs of one Go module, by name, with their packages. */
export interface GoPrograms {
  /** The folder of the cache that has them. */
  cache: string;
  /** Where the module's `go.mod` is. */
  module: string;
  packages: Record<string, string>;
  /** Of the module, the files that decide what is built. */
  files: string[];
  linkerFlags: string;
}

const flags = ["-trimpath", "-buildvcs=false", "-modcacherw"];
/**
 * Without inlining and debug information it is built with two thirds of the work, and runs no slower that one could
 * tell.
 */
const compilerFlags = "all=-l -dwarf=false";

/** The number of builds in this process that are running or waiting for the lock. */
let pendingBuilds = 0;

/**
 * A folder with the programs. One `go build` makes them, so that what they have in common is compiled once and one is
 * linked while the other is compiled.
 */
export function goBuild(programs: GoPrograms, progress: Progress): Promise<string> {
  const { cache, module, packages, files, linkerFlags } = programs;
  const names = Object.keys(packages);
  const sources = files.map((file) => readFileSync(join(module, file), "utf8"));
  return cached(
    {
      name: cache,
      title: `building ${names.join(" and ")} with Go, which takes some minutes`,
      from: { names, sources, flags, compilerFlags, linkerFlags, machine: [process.platform, process.arch] },
      build: (folder, run) => {
        pendingBuilds += 1;
        return locked(
          `${caches()}.lock`,
          () => progress("another build with Go is at it, waiting for it"),
          () => build(programs, folder, run, progress),
        ).finally(() => (pendingBuilds -= 1));
      },
    },
    progress,
  );
}

/** Go's own caches, some 3 GB. They are kept only after an interrupted build, or for a build that is waiting. */
const caches = () => cacheFolder("go");

async function build(
  { module, packages, linkerFlags }: GoPrograms,
  folder: string,
  run: Run,
  progress: Progress,
): Promise<void> {
  const scratch = join(caches(), "scratch");
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch);
  const env = {
    GOTOOLCHAIN: await toolchain(readFileSync(join(module, "go.mod"), "utf8"), progress),
    GOMODCACHE: join(caches(), "modules"),
    GOCACHE: join(caches(), "compiled"),
    GOTMPDIR: scratch,
    GOFLAGS: flags.join(" "),
    GOWORK: "off",
    CGO_ENABLED: "0",
    // The compiler collects garbage less often, which trades memory for time.
    GOGC: "400",
    GOMEMLIMIT: "3GiB",
  };
  const args = [
    "build",
    "-gcflags",
    compilerFlags,
    "-ldflags",
    linkerFlags,
    "-o",
    `${folder}/`,
    ...Object.values(packages),
  ];
  try {
    await run("go", args, { cwd: module, env });
  } catch (error) {
    const output = String((error as execa.ExecaError).stderr)
      .split("\n")
      .filter((line) => !line.startsWith("go: downloading"));
    throw new Error(`Go could not build ${Object.keys(packages).join(" and ")}: ${output.join("\n").trim()}`, {
      cause: error,
    });
  }
  if (pendingBuilds === 1) rmSync(caches(), { recursive: true });
}

/** Since 1.21 a Go that is older than a module wants fetches the newer one by itself, unless it was told not to. */
async function toolchain(goMod: string, progress: Progress): Promise<"local" | "auto"> {
  const wanted = /^go (\S+)$/m.exec(goMod)![1]!;
  const advice = `Install Go 1.21 or newer from https://go.dev/dl (it then gets ${wanted} by itself), or install Pulumi with its OpenStack plugin.`;
  const { stdout, failed } = await execa("go", ["env", "GOVERSION"], {
    cwd: "/",
    env: { GOTOOLCHAIN: "local" },
    reject: false,
  });
  if (failed) throw new Error(`Pulumi is built with Go, and this machine has none. ${advice}`);
  const installed = stdout.replace(/^go/, "");
  if (olderThan(installed, "1.21"))
    throw new Error(`Pulumi is built with Go, and the ${installed} of this machine is too old. ${advice}`);
  if (!olderThan(installed, wanted)) return "local";
  progress(`Go ${installed} is older than ${wanted}, which it gets by itself`);
  return "auto";
}

function olderThan(version: string, wanted: string): boolean {
  return version.localeCompare(wanted, undefined, { numeric: true }) < 0;
}
