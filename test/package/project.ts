import { createPrivateKey } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import execa from "execa";
import { devDependencies } from "../../package.json";
import { engine, type Engine } from "../../tools/engine";
import { isQuick } from "../support/depth";
import { lightCli } from "../support/lightCli";

const root = dirname(dirname(__dirname));

/** A user's project that has only the published package and its peer dependencies. */
export interface Project {
  folder: string;
  /** The package, as `npm publish` would send it. */
  tarball: string;
  /**
   * Creates a program from these files, with an empty stack `dev`. `cloud` holds the OpenStack environment variables;
   * by default there is no cloud.
   */
  program(name: string, files: Record<string, string>, cloud?: Record<string, string>): Promise<Program>;
}

/** A Pulumi program in the project, with the OpenStack plugin available. */
export interface Program {
  folder: string;
  /** The PATH of its commands. */
  path: string;
  pulumi(args: string[], options?: execa.Options): execa.ExecaChildProcess;
  /** Runs any other command in the program's folder, with the same environment as `pulumi`. */
  run(command: string, args: string[], options?: execa.Options): execa.ExecaChildProcess;
}

let made: Promise<Project> | undefined;

/** Returns the project that all package tests share, because installing it is slow. */
export const project = (): Promise<Project> => (made ??= make());

/** Sets up the project before `suite`. The first call may have to build the engine. */
export function ofProject(suite: Mocha.Suite): void {
  suite.timeout("5m");
  suite.beforeAll(async function () {
    this.timeout("20m");
    await project();
  });
}

async function make(): Promise<Project> {
  const tools = await engine((line) => console.log(`    ${line}`));
  const folder = mkdtempSync(join(tmpdir(), "datastores-package-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const tarball = await pack(folder);
  const beside = ["@pulumi/pulumi", "@pulumi/openstack", "typescript"] as const;
  writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true }));
  await npm(
    folder,
    "install",
    tarball,
    ...beside.map((name) => `${name}@${devDependencies[name]}`),
    `@types/node@${devDependencies["@types/node"]}`,
  );
  return {
    folder,
    tarball,
    program: (name, files, cloud = noCloud) => program(tools, join(folder, name), files, cloud),
  };
}

/** Packs a copy of the repository: `npm pack` deletes and rebuilds `dist`, which other tests use at the same time. */
async function pack(destination: string): Promise<string> {
  const copy = join(destination, "repository");
  const isGenerated = (name: string) => /^(node_modules|dist|\.git|\.test-logs|\.demo|\.devcloud.*)$/.test(name);
  for (const name of readdirSync(root))
    if (!isGenerated(name)) cpSync(join(root, name), join(copy, name), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  // A quick run has just compiled the package.
  if (isQuick) cpSync(join(root, "dist"), join(copy, "dist"), { recursive: true, filter: hasSource });
  const flags = ["--silent", `--ignore-scripts=${isQuick}`, "--pack-destination", destination];
  const { stdout } = await execa("npm", ["pack", ...flags], { cwd: copy });
  rmSync(copy, { recursive: true });
  return join(destination, stdout.trim().split("\n").at(-1)!);
}

/** Whether the source of a path in `dist` still exists. The compiler does not remove outdated files. */
const hasSource = (path: string): boolean =>
  existsSync(join(root, relative(join(root, "dist"), path)).replace(/\.(js|d\.ts)$/, ".ts"));

/** Runs npm without install scripts: that of `@pulumi/openstack` would download a plugin that the engine has. */
export const npm = (cwd: string, ...args: string[]): execa.ExecaChildProcess =>
  execa("npm", [...args, "--prefer-offline", "--ignore-scripts", "--no-fund", "--no-audit", "--loglevel=error"], {
    cwd,
  });

async function program(
  { bin, env }: Engine,
  folder: string,
  files: Record<string, string>,
  cloud: Record<string, string>,
): Promise<Program> {
  mkdirSync(join(folder, "state"), { recursive: true });
  for (const [name, text] of Object.entries({ ...config, ...files })) writeFileSync(join(folder, name), text);
  const ours = Object.fromEntries(Object.entries(process.env).filter(([key]) => !/^(OS|PULUMI)_/.test(key)));
  const path = `${bin}:${process.env.PATH}`;
  const all = {
    ...ours,
    ...env,
    ...cloud,
    ...lightCli(join(folder, "home"), env),
    PATH: path,
    // Checking a program's types takes most of a run. Quick runs leave that to types.test.ts and `npm run check`.
    PULUMI_NODEJS_TRANSPILE_ONLY: String(isQuick),
    PULUMI_BACKEND_URL: `file://${join(folder, "state")}`,
    PULUMI_CONFIG_PASSPHRASE: "nothing to hide",
  };
  const run = (command: string, args: string[], options: execa.Options = {}) =>
    execa(command, args, {
      cwd: folder,
      extendEnv: false,
      stdin: "ignore",
      ...options,
      env: { ...all, ...options.env },
    });
  const pulumi = (args: string[], options?: execa.Options) => run("pulumi", [...args, "--non-interactive"], options);
  await pulumi(["stack", "init", "dev"]);
  return { folder, path, pulumi, run };
}

/** Enough to configure the plugin. It logs in at its first request, which fails because port 9 is the discard port. */
export const noCloud = {
  OS_AUTH_URL: "http://127.0.0.1:9/v3",
  OS_USERNAME: "nobody",
  OS_PASSWORD: "nothing",
  OS_PROJECT_NAME: "none",
  OS_REGION_NAME: "nowhere",
};

/**
 * The key is fixed, because stored states contain its public key. It is no secret: it opens only the temporary guests
 * of tests.
 */
const seed = Buffer.concat([Buffer.from("302e020100300506032b657004220420", "hex"), Buffer.alloc(32, "opens nothing")]);
export const privateKey = createPrivateKey({ key: seed, format: "der", type: "pkcs8" }).export({
  format: "pem",
  type: "pkcs8",
}) as string;

const config = {
  "Pulumi.yaml": "name: shop\nruntime: nodejs\n",
  "Pulumi.dev.yaml": `config:\n  shop:privateKey: ${JSON.stringify(privateKey)}\n`,
};
