import { copyFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { cached, type RunCommand } from "./cache";
import { unpackCondaPackages } from "./conda";
import type { Progress } from "./progress";
import { type Repository, buildRepository, requirePrograms, readAllFiles } from "./repository";

/** The packaged release of each major version. */
export const releases = { "7.0": "7.0.34", "8.0": "8.0.23" } as const;
export type Major = keyof typeof releases;

/** The versions of the client software. MongoDB ships the same client releases for all major versions. */
const clientVersions = { mongosh: "2.12.0", node: "24.16.0", tools: "100.13.0", esbuild: "0.28.2" };

const scripts = join(__dirname, "mongodb");
const programs = { strip: "binutils", gpg: "gnupg", "dpkg-deb": "dpkg" };

/**
 * Returns an apt repository that mimics MongoDB's for one major version. It uses conda-forge's server builds and has
 * the same names, paths, users, settings and systemd unit. Unlike MongoDB's repository, it omits:
 * - all metapackages except `mongodb-org`, such as `mongodb-org-database` and `mongodb-org-tools`;
 * - HTTP support in the shell, which is used for telemetry, snippets and OIDC;
 * - manual pages, and architectures other than amd64.
 */
export async function mongoDbRepository(major: Major, progress: Progress): Promise<Repository> {
  const version = releases[major];
  const clientPackagesFolder = await buildClientPackages(progress);
  return buildRepository(
    {
      name: "mongodb",
      product: "MongoDB",
      suite: `bookworm/mongodb-org/${major}`,
      releases: [version],
      scripts,
      from: clientVersions,
      programs,
      build: async (pool, folder, run) => {
        const conda = join(folder, "conda");
        await unpackCondaPackages([`mongodb=${version}`], conda, run);
        const buildPackage = createPackager({ folder, conda, pool, run });
        await buildPackage("mongodb-org-server", version, "mongod");
        await buildPackage("mongodb-org-mongos", version, "mongos");
        await buildPackage("mongodb-org", version);
        for (const file of readdirSync(clientPackagesFolder))
          copyFileSync(join(clientPackagesFolder, file), join(pool, file));
        await run("rm", ["--recursive", conda]);
      },
    },
    progress,
  );
}

interface PackagingContext {
  /** The working directory. */
  folder: string;
  /** The folder with the unpacked conda-forge packages. */
  conda: string;
  /** The output folder for the built packages. */
  pool: string;
  run: RunCommand;
}

/** Returns a function that builds a Debian package from its name, version and programs. */
const createPackager =
  ({ folder, conda, pool, run }: PackagingContext) =>
  (name: string, version: string, ...names: string[]) =>
    run(join(scripts, "package.sh"), [name, version, conda, join(folder, "tree"), pool, ...names]);

/** Returns a folder with the Debian packages of mongosh and the database tools. */
const buildClientPackages = (progress: Progress): Promise<string> =>
  cached(
    {
      name: "mongodb-clients",
      title: "packaging MongoDB's shell and tools",
      from: { clients: clientVersions, files: readAllFiles(scripts) },
      build: async (folder, run) => {
        await requirePrograms("MongoDB's packages", programs, run);
        const conda = join(folder, "conda");
        await unpackCondaPackages([`nodejs=${clientVersions.node}`, `mongo-tools=${clientVersions.tools}`], conda, run);
        const buildPackage = createPackager({ folder, conda, pool: folder, run });
        await bundleShell(folder, join(folder, "mongosh.js"), run);
        await snapshotShell(folder, join(conda, "bin/node"), run);
        await buildPackage("mongodb-mongosh", clientVersions.mongosh, "node");
        const tools = ["bsondump", "mongodump", "mongoexport", "mongofiles", "mongoimport", "mongorestore"];
        await buildPackage("mongodb-database-tools", clientVersions.tools, ...tools, "mongostat", "mongotop");
        await run("rm", ["--recursive", conda]);
      },
    },
    progress,
  );

/** Optional mongosh dependencies that are left out of the bundle. This build of the shell works without them. */
const excludedModules = [
  "bindings",
  "electron",
  "ipv6-normalize",
  "pac-proxy-agent",
  "source-map",
  "@babel/preset-typescript",
];

/** Bundles mongosh and its hundreds of dependencies into one file, from which a startup snapshot can be built. */
async function bundleShell(folder: string, file: string, run: RunCommand): Promise<void> {
  const modules = join(folder, "npm");
  mkdirSync(modules);
  const quiet = ["--no-fund", "--no-audit", "--loglevel=error"];
  const npmPackages = [`mongosh@${clientVersions.mongosh}`, `@esbuild/linux-x64@${clientVersions.esbuild}`];
  await run("npm", ["install", "--prefix", modules, "--ignore-scripts", "--omit=optional", ...quiet, ...npmPackages]);
  const options = [
    "--bundle",
    "--minify",
    "--platform=node",
    `--target=node${clientVersions.node}`,
    "--log-level=error",
  ];
  const snapshotOptions = [
    "--supported:dynamic-import=false",
    `--banner:js=${readFileSync(join(scripts, "snapshot.js"), "utf8")}`,
  ];
  const externalOptions = excludedModules.map((name) => `--external:${name}`);
  await run(
    join(modules, "node_modules/@esbuild/linux-x64/bin/esbuild"),
    [
      join(modules, "node_modules/@mongosh/cli-repl/bin/mongosh.js"),
      ...options,
      ...snapshotOptions,
      ...externalOptions,
      `--outfile=${file}`,
    ],
    { cwd: modules },
  );
  await run("rm", ["--recursive", modules]);
}

/** Builds a Node.js startup snapshot of mongosh. It halves the startup time, and a run starts hundreds of shells. */
async function snapshotShell(folder: string, node: string, run: RunCommand): Promise<void> {
  const [bundle, installFolder] = [join(folder, "mongosh.js"), join(folder, "tree/usr/lib/mongodb-mongosh")];
  mkdirSync(installFolder, { recursive: true });
  await run(node, [
    "--max-semi-space-size=1",
    "--snapshot-blob",
    join(installFolder, "mongosh.blob"),
    "--build-snapshot",
    bundle,
  ]);
  await run("rm", [bundle]);
}
