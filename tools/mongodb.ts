import { copyFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { cached, type Run } from "./cache";
import { condaPackages } from "./conda";
import type { Progress } from "./progress";
import { type Repository, repositoryOf, requirePrograms, textsIn } from "./repository";

/** The release that the repository of a major version has. */
export const releases = { "7.0": "7.0.34", "8.0": "8.0.23" } as const;
export type Major = keyof typeof releases;

/** What clients need. MongoDB has the same releases of them in the repositories of all major versions. */
const clients = { mongosh: "2.12.0", node: "24.16.0", tools: "100.13.0", esbuild: "0.28.2" };

const scripts = join(__dirname, "mongodb");
const programs = { strip: "binutils", gpg: "gnupg", "dpkg-deb": "dpkg" };

/**
 * An apt repository as MongoDB's own for a major version: the same names, places, users, settings and unit, with
 * conda-forge's builds of the servers. Of what MongoDB's has, this one has not:
 * - the packages `mongodb-org-database`, `mongodb-org-tools` and others that only depend on packages, but `mongodb-org`;
 * - HTTP in the shell, which it needs for telemetry, snippets and OIDC;
 * - manual pages, and machines that are no amd64.
 */
export async function mongoDbRepository(major: Major, progress: Progress): Promise<Repository> {
  const version = releases[major];
  const shared = await clientPackages(progress);
  return repositoryOf(
    {
      name: "mongodb",
      what: "MongoDB",
      suite: `bookworm/mongodb-org/${major}`,
      releases: [version],
      scripts,
      from: clients,
      programs,
      build: async (pool, folder, run) => {
        const conda = join(folder, "conda");
        await condaPackages([`mongodb=${version}`], conda, run);
        const make = packager({ folder, conda, pool, run });
        await make("mongodb-org-server", version, "mongod");
        await make("mongodb-org-mongos", version, "mongos");
        await make("mongodb-org", version);
        for (const file of readdirSync(shared)) copyFileSync(join(shared, file), join(pool, file));
        await run("rm", ["--recursive", conda]);
      },
    },
    progress,
  );
}

interface Workplace {
  /** To work in. */
  folder: string;
  /** Has what conda-forge's packages have. */
  conda: string;
  /** Gets the packages. */
  pool: string;
  run: Run;
}

/** Makes a package by its name, its version and its programs. */
const packager =
  ({ folder, conda, pool, run }: Workplace) =>
  (name: string, version: string, ...names: string[]) =>
    run(join(scripts, "package.sh"), [name, version, conda, join(folder, "tree"), pool, ...names]);

/** A folder with the packages of the shell and the tools. */
const clientPackages = (progress: Progress): Promise<string> =>
  cached(
    {
      name: "mongodb-clients",
      title: "packaging MongoDB's shell and tools",
      from: { clients, files: textsIn(scripts) },
      build: async (folder, run) => {
        await requirePrograms("MongoDB's packages", programs, run);
        const conda = join(folder, "conda");
        await condaPackages([`nodejs=${clients.node}`, `mongo-tools=${clients.tools}`], conda, run);
        const make = packager({ folder, conda, pool: folder, run });
        await bundleShell(folder, join(folder, "mongosh.js"), run);
        await snapshotShell(folder, join(conda, "bin/node"), run);
        await make("mongodb-mongosh", clients.mongosh, "node");
        const tools = ["bsondump", "mongodump", "mongoexport", "mongofiles", "mongoimport", "mongorestore"];
        await make("mongodb-database-tools", clients.tools, ...tools, "mongostat", "mongotop");
        await run("rm", ["--recursive", conda]);
      },
    },
    progress,
  );

/** Some shells need these, and not this one, which goes on without them. */
const absent = ["bindings", "electron", "ipv6-normalize", "pac-proxy-agent", "source-map", "@babel/preset-typescript"];

/** Writes the shell and its hundreds of packages into one file, of which a snapshot can be made. */
async function bundleShell(folder: string, file: string, run: Run): Promise<void> {
  const modules = join(folder, "npm");
  mkdirSync(modules);
  const quiet = ["--no-fund", "--no-audit", "--loglevel=error"];
  const wanted = [`mongosh@${clients.mongosh}`, `@esbuild/linux-x64@${clients.esbuild}`];
  await run("npm", ["install", "--prefix", modules, "--ignore-scripts", "--omit=optional", ...quiet, ...wanted]);
  const options = ["--bundle", "--minify", "--platform=node", `--target=node${clients.node}`, "--log-level=error"];
  const forSnapshot = [
    "--supported:dynamic-import=false",
    `--banner:js=${readFileSync(join(scripts, "snapshot.js"), "utf8")}`,
  ];
  const without = absent.map((name) => `--external:${name}`);
  await run(
    join(modules, "node_modules/@esbuild/linux-x64/bin/esbuild"),
    [
      join(modules, "node_modules/@mongosh/cli-repl/bin/mongosh.js"),
      ...options,
      ...forSnapshot,
      ...without,
      `--outfile=${file}`,
    ],
    { cwd: modules },
  );
  await run("rm", ["--recursive", modules]);
}

/** Keeps the shell as it is once it has loaded. From that it starts in half the time, and a run starts hundreds. */
async function snapshotShell(folder: string, node: string, run: Run): Promise<void> {
  const [bundle, place] = [join(folder, "mongosh.js"), join(folder, "tree/usr/lib/mongodb-mongosh")];
  mkdirSync(place, { recursive: true });
  await run(node, [
    "--max-semi-space-size=1",
    "--snapshot-blob",
    join(place, "mongosh.blob"),
    "--build-snapshot",
    bundle,
  ]);
  await run("rm", [bundle]);
}
