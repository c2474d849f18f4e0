import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { cached, type RunCommand } from "../../tools/cache";
import { mariaDbEnvironment, unpackMariaDb } from "../../tools/mariadb";
import type { Progress } from "../../tools/progress";

/** The releases in each Percona repository, oldest first. Each maps the apt version to the server's own version. */
export const series = {
  "pxc-80": {
    "1:8.0.36-28-1.bookworm": "8.0.36-28.1",
    "1:8.0.40-31-1.bookworm": "8.0.40-31.1",
  },
  "pxc-84-lts": {
    "1:8.4.4-4-1.bookworm": "8.4.4-4.1",
  },
} as const;

export const suite = "bookworm";

/** Returns a repository's path below the root folder, as on Percona's server. */
export const placeOf = (name: keyof typeof series): string => `${name}/apt`;

export interface Repositories {
  /** The root folder, with a subfolder for each repository. See `placeOf`. */
  folder: string;
  /** The ASCII-armoured public key that signed the repositories. */
  key: string;
}

const script = join(__dirname, "../../tools/repository.sh");

/** Builds the fake Percona XtraDB Cluster as apt repositories. Its README describes which parts are real. */
export async function perconaRepositories(progress: Progress): Promise<Repositories> {
  const debian = await unpackMariaDb(progress);
  const files = readdirSync(__dirname, { recursive: true, encoding: "utf8" })
    .filter((name) => !/\.(ts|md|pyc)$/.test(name) && statSync(join(__dirname, name)).isFile())
    .sort();
  const folder = await cached(
    {
      name: "percona",
      title: "packaging the stand-in for Percona XtraDB Cluster",
      from: {
        debian,
        series,
        files: [script, ...files.map((name) => join(__dirname, name))].map((name) => readFileSync(name, "utf8")),
      },
      build: (place, run) => build(place, debian, run),
    },
    progress,
  );
  return { folder: join(folder, "repositories"), key: readFileSync(join(folder, "key.asc"), "utf8") };
}

async function build(place: string, debian: string, run: RunCommand): Promise<void> {
  const folders = Object.keys(series).map((name) => join(place, "repositories", placeOf(name as keyof typeof series)));
  const carrier = join(place, "repositories", "percona-stand-in.deb");
  await run(join(__dirname, "carrier.sh"), [debian, carrier], { env: mariaDbEnvironment(debian) });
  for (const [at, [name, releases]] of Object.entries(series).entries()) {
    const pool = join(folders[at]!, "pool/main");
    const major = name === "pxc-80" ? "8.0" : "8.4";
    for (const [version, server] of Object.entries(releases))
      await run(join(__dirname, "packages.sh"), [major, version, server, pool]);
    await run("ln", [carrier, pool]);
  }
  await run("rm", [carrier]);
  await run(script, ["Percona XtraDB Cluster", suite, join(place, "key.asc"), ...folders]);
}
