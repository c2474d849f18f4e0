import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { cached, cacheFolder, withFileLock, type RunCommand } from "./cache";
import type { Progress } from "./progress";

/** The programs to build from one Go module. `packages` maps each program name to its Go package. */
export interface GoPrograms {
  /** The name of the cache folder for the built programs. */
  cache: string;
  /** The folder that contains the module's `go.mod`. */
  module: string;
  packages: Record<string, string>;
  /** The module's files that are part of the cache key. */
  files: string[];
  linkerFlags: string;
}

const flags = ["-trimpath", "-buildvcs=false", "-modcacherw"];
/**
 * Compiler flags that disable inlining and debug information. This saves a third of the build work and has no
 * noticeable cost at runtime.
 */
const compilerFlags = "all=-l -dwarf=false";

/** The number of builds in this process that are running or waiting for the lock. */
let pendingBuilds = 0;

/**
 * Builds the programs and returns their folder. A single `go build` compiles shared packages only once, and links one
 * program while it compiles the next.
 */
export function goBuild(programs: GoPrograms, progress: Progress): Promise<string> {
  const { cache, module, packages, files, linkerFlags } = programs;
  const names = Object.keys(packages);
  const sources = files.map((file) => readFileSync(join(module, file), "utf8"));
  return cached(
    {
      name: cache,
      title: `building ${names.join(" and ")} with Go, which takes a few minutes`,
      from: { names, sources, flags, compilerFlags, linkerFlags, machine: [process.platform, process.arch] },
      build: (folder, run) => {
        pendingBuilds += 1;
        return withFileLock(
          `${goCacheFolder()}.lock`,
          () => progress("waiting for another Go build to finish"),
          () => build(programs, folder, run, progress),
        ).finally(() => (pendingBuilds -= 1));
      },
    },
    progress,
  );
}

/**
 * Returns the folder of Go's caches (about 3 GB). They are kept only after an interrupted build or for a waiting one.
 */
const goCacheFolder = () => cacheFolder("go");

async function build(
  { module, packages, linkerFlags }: GoPrograms,
  folder: string,
  run: RunCommand,
  progress: Progress,
): Promise<void> {
  const scratch = join(goCacheFolder(), "scratch");
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch);
  const env = {
    GOTOOLCHAIN: await chooseToolchain(readFileSync(join(module, "go.mod"), "utf8"), progress),
    GOMODCACHE: join(goCacheFolder(), "modules"),
    GOCACHE: join(goCacheFolder(), "compiled"),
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
  if (pendingBuilds === 1) rmSync(goCacheFolder(), { recursive: true });
}

/** Returns the value for GOTOOLCHAIN. Since 1.21, Go can download a newer toolchain if the module requires one. */
async function chooseToolchain(goMod: string, progress: Progress): Promise<"local" | "auto"> {
  const required = /^go (\S+)$/m.exec(goMod)![1]!;
  const advice = `Install Go 1.21 or newer from https://go.dev/dl (it downloads Go ${required} automatically), or install Pulumi with its OpenStack plugin.`;
  const { stdout, failed } = await execa("go", ["env", "GOVERSION"], {
    cwd: "/",
    env: { GOTOOLCHAIN: "local" },
    reject: false,
  });
  if (failed) throw new Error(`Cannot build Pulumi, because Go is not installed. ${advice}`);
  const installed = stdout.replace(/^go/, "");
  if (isOlderThan(installed, "1.21"))
    throw new Error(`Cannot build Pulumi, because Go ${installed} is too old. ${advice}`);
  if (!isOlderThan(installed, required)) return "local";
  progress(`the installed Go is ${installed}, so the build will download Go ${required}`);
  return "auto";
}

function isOlderThan(version: string, required: string): boolean {
  return version.localeCompare(required, undefined, { numeric: true }) < 0;
}
