import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { cached } from "../../tools/cache";
import type { Progress } from "../../tools/progress";

/** The releases, oldest first. A database can be upgraded only to the next one. */
export const releases = ["24.4.0-0", "25.1.0-0", "25.2.0-0"] as const;

export type Release = (typeof releases)[number];

export interface VerticaPackages {
  /** The folder that contains all of these files. */
  folder: string;
  /** The path of each release's package. */
  debs: Record<Release, string>;
  /** The path of a licence for 16 nodes. The Community Edition's, in every package, is for 3. */
  licence: string;
}

/** Builds the packages of the fake Vertica. Its README describes which parts are real. */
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
