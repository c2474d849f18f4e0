import { mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { cached, type RunCommand } from "./cache";
import type { Progress } from "./progress";

/** An apt repository with one suite, whose component is `main`. */
export interface Repository {
  /** The folder that contains `dists` and `pool`. */
  folder: string;
  /** The repository's public signing key, ASCII-armoured. */
  key: string;
  suite: string;
}

/** The inputs for building an apt repository. */
export interface RepositorySpec {
  /** The folder name in the cache. */
  name: string;
  /** The product's display name, such as "Cassandra". */
  product: string;
  suite: string;
  /** The releases to package, oldest first. */
  releases: readonly string[];
  /** The folder with the packaging scripts and files. Its contents are part of the cache key. */
  scripts: string;
  /** Additional inputs for the cache key, as plain JSON. */
  from?: unknown;
  /** The programs that the build needs, each mapped to the Debian package that provides it. */
  programs: Record<string, string>;
  /** Writes the packages to `pool`. It may use `folder` for temporary files, but must remove them. */
  build(pool: string, folder: string, run: RunCommand): Promise<void>;
}

const indexer = join(__dirname, "repository.sh");

/** Returns the repository, and builds it if it is not cached. */
export async function buildRepository(source: RepositorySpec, progress: Progress): Promise<Repository> {
  const { name, product, suite, releases, scripts, from, build } = source;
  const programs = { ...source.programs, gpg: "gnupg", "dpkg-deb": "dpkg" };
  const folder = await cached(
    {
      name,
      title: `packaging ${product} ${releases.join(" and ")}`,
      from: { suite, releases, from, files: readAllFiles(scripts), indexer: readFileSync(indexer, "utf8") },
      build: async (buildFolder, run) => {
        await requirePrograms(`${product}'s packages`, programs, run);
        const pool = join(buildFolder, "repository/pool");
        mkdirSync(pool, { recursive: true });
        await build(pool, buildFolder, run);
        await run(indexer, [product, suite, join(buildFolder, "key.asc"), join(buildFolder, "repository")]);
      },
    },
    progress,
  );
  return { folder: join(folder, "repository"), key: readFileSync(join(folder, "key.asc"), "utf8"), suite };
}

/** Returns the relative path and contents of every file below a folder. */
export const readAllFiles = (folder: string): [string, string][] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => statSync(join(folder, name)).isFile())
    .sort()
    .map((name) => [name, readFileSync(join(folder, name), "utf8")]);

/** Throws an error with installation instructions if any of the build programs is missing. */
export async function requirePrograms(
  product: string,
  programs: Record<string, string>,
  run: RunCommand,
): Promise<void> {
  const names = Object.keys(programs);
  const missing = await findMissingPrograms(names, run);
  if (missing.length === 0) return;
  throw new Error(
    `Cannot build ${product}, because these programs are missing: ${missing.join(", ")}. ` +
      `Run "sudo apt-get install ${missing.map((name) => programs[name]).join(" ")}".`,
  );
}

/** Returns the named programs that are not on the PATH. */
export async function findMissingPrograms(names: string[], run: RunCommand): Promise<string[]> {
  const script = 'for name; do command -v "$name" >/dev/null || echo "$name"; done';
  return (await run("sh", ["-c", script, "sh", ...names])).stdout.split("\n").filter(Boolean);
}
