import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { cached } from "../../tools/cache";
import type { Progress } from "../../tools/progress";

/** The older first. A database goes from each only to the next. */
export const releases = ["24.4.0-0", "25.1.0-0", "25.2.0-0"] as const;

export type Release = (typeof releases)[number];

export interface VerticaPackages {
  /** Holds all of these files. */
  folder: string;
  /** The path of each release's package. */
  debs: Record<Release, string>;
  /** The path of a licence for 16 nodes. The Community Edition's, in every package, is for 3. */
  licence: string;
}

/** The packages of the stand-in for Vertica; its README says what is real in it. */
export async function verticaPackages(progress: Progress): Promise<VerticaPackages> {
  const files = readdirSync(__dirname, { recursive: true, encoding: "utf8" })
    .filter((name) => !/\.(ts|mjs|md|pyc)$/.test(name) && statSync(join(__dirname, name)).isFile())
    .sort();
  const folder = await cached(
    {
      name: "vertica",
      title: "packaging the stand-in for Vertica",
      from: { releases, files: files.map((name) => [name, readFileSync(join(__dirname, name), "utf8")]) },
      async build(place, run) {
        for (const release of releases) await run(join(__dirname, "package.sh"), [release, debOf(place, release)]);
        await run("install", ["--mode=644", join(__dirname, "licences/premium.key"), place]);
      },
    },
    progress,
  );
  const debs = Object.fromEntries(releases.map((release) => [release, debOf(folder, release)]));
  return { folder, debs: debs as Record<Release, string>, licence: join(folder, "premium.key") };
}

const debOf = (folder: string, release: Release): string => join(folder, `vertica_${release}_amd64.deb`);
