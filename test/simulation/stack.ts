import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { engine } from "../../tools/engine";
import { noCloud } from "../package/project";
import { killMarked, markedAs } from "../support/processes";
import { askHost, killHost } from "./host";
import { servePlugin } from "./plugin";
import { declarationOf, type Program } from "./programs";
import { stackSettings } from "./secrets";
import { serveWorld } from "./server";
import { emptyWorld, type DatastoreName, type Event, type Listener, type World } from "./world";

export interface RunOptions {
  /** Further arguments of `pulumi`. */
  flags?: string[];
  listener?: Listener;
  /** The run is held at the first event that matches, such as `after move`, and killed with all its processes. */
  killAt?: RegExp;
  /** Every action that matches, such as `before leave`, fails. */
  failAt?: RegExp;
  /** Lets the engine start the program and the provider, as it does for users. This takes several times as long. */
  ownProcesses?: boolean;
}

export interface Result {
  outcome: "succeeded" | "failed" | "killed";
  /** What the CLI and the provider printed. */
  output: string;
  /** The actions that were completed in the world, in order. */
  actions: string[];
}

const stateFile = "state/.pulumi/stacks/shop/dev.json";
const emptyState = JSON.stringify({ version: 3, checkpoint: { stack: "organization/shop/dev" } });
const commandSeconds = 600;

/** A Pulumi state and the world that it manages. Commands run one at a time, with the real engine. */
export class Stack {
  constructor(
    readonly world: World,
    private state: string = emptyState,
  ) {}

  static empty = (datastore: DatastoreName): Stack => new Stack(emptyWorld(datastore));

  /** The folder of the command that is running. */
  private folder?: string;

  /** The text of the state file. */
  get checkpoint(): string {
    return this.folder ? readFileSync(join(this.folder, stateFile), "utf8") : this.state;
  }

  /** Returns an independent copy. While a run is held, that is what `kill -9` and `pulumi cancel` would leave. */
  copy(world: World = this.world): Stack {
    return new Stack(structuredClone(world), this.checkpoint);
  }

  /** Runs `pulumi up`. Without a program, the cluster is no longer declared. */
  up(program: Program | undefined, options?: RunOptions): Promise<Result> {
    return this.run(["up", "--yes", "--skip-preview"], program, options);
  }

  preview(program: Program | undefined, options?: RunOptions): Promise<Result> {
    return this.run(["preview"], program, options);
  }

  refresh(options?: RunOptions): Promise<Result> {
    return this.run(["refresh", "--yes", "--skip-preview"], undefined, options);
  }

  destroy(options?: RunOptions): Promise<Result> {
    return this.run(["destroy", "--yes", "--skip-preview"], undefined, options);
  }

  /** Each command gets a new folder with the state alone, so the lock of a killed command is gone. */
  private async run(args: string[], program: Program | undefined, options: RunOptions = {}): Promise<Result> {
    const cluster = program ? declarationOf(this.world.datastore, program) : null;
    const folder = (this.folder = createProject(this.state, cluster));
    try {
      return await runPulumi({ folder, world: this.world, cluster, args }, options);
    } finally {
      this.state = this.checkpoint;
      this.folder = undefined;
      rmSync(folder, { recursive: true, force: true });
    }
  }
}

function createProject(state: string, cluster: object | null): string {
  const folder = mkdtempSync(join(tmpdir(), "datastores-simulation-"));
  const files = {
    "Pulumi.yaml": "name: shop\nruntime:\n  name: nodejs\n  options:\n    typescript: false\n",
    "Pulumi.dev.yaml": stackSettings,
    "package.json": "{}",
    "index.js": `require(${JSON.stringify(join(__dirname, "processes/program"))})(${JSON.stringify(cluster)});`,
    "state/.pulumi/meta.yaml": "version: 1\n",
    [stateFile]: state,
    // Without a folder for it, the CLI writes no debug log, which would take a third of its time.
    "home/logs": "",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  symlinkSync(join(__dirname, "../../node_modules"), join(folder, "node_modules"));
  return folder;
}

let environment: Promise<NodeJS.ProcessEnv> | undefined;

/** Builds the engine if necessary, and returns the environment that all commands share. */
export const sharedEnvironment = (): Promise<NodeJS.ProcessEnv> =>
  (environment ??= engine((line) => console.log(`    ${line}`)).then(({ bin, env }) => ({
    ...env,
    ...noCloud,
    HOME: process.env.HOME,
    PATH: `${bin}:${process.env.PATH}`,
    PULUMI_DIY_BACKEND_DISABLE_CHECKPOINT_BACKUPS: "true",
    // The CLI lives for a second, and would spend a third of it on garbage collection and idle threads.
    GOGC: "off",
    GOMAXPROCS: "1",
    GOMEMLIMIT: "1GiB",
    VAULT_SERVER_TOKEN: "simulated",
  })));

interface Command {
  folder: string;
  world: World;
  cluster: object | null;
  args: string[];
}

async function runPulumi({ folder, world, cluster, args }: Command, options: RunOptions): Promise<Result> {
  const { flags = [], ownProcesses = false } = options;
  const result: Result = { outcome: "failed", output: "", actions: [] };
  let kill = (): void => undefined;
  const listener = async (event: Event): Promise<void> => {
    const label = `${event.when} ${event.action}`;
    if (result.outcome === "killed") return new Promise(() => undefined);
    if (event.when === "after") result.actions.push(event.action);
    await options.listener?.(event);
    if (options.failAt?.test(label)) throw new Error(`simulated failure ${label}`);
    if (!options.killAt?.test(label)) return;
    result.outcome = "killed";
    kill();
    return new Promise(() => undefined);
  };

  const shared = await sharedEnvironment();
  const [server, plugin] = await Promise.all([serveWorld(world, listener), servePlugin(world, listener)]);
  const env: NodeJS.ProcessEnv = {
    ...shared,
    ...markedAs(folder),
    PULUMI_HOME: join(folder, "home"),
    PULUMI_BACKEND_URL: `file://${join(folder, "state")}`,
    PULUMI_DEBUG_PROVIDERS: `openstack:${plugin.port}`,
    VAULT_SERVER_URL: server.url,
  };
  const all = [...args, ...flags, "--stack=dev", "--non-interactive"];
  if (ownProcesses) {
    env.NODE_OPTIONS = `--require ${JSON.stringify(join(__dirname, "processes/preload.js"))}`;
    env.SIMULATED_WORLD = server.url;
  } else {
    const ports = await askHost<Record<string, number>>({ request: "begin", cluster, world: server.url }, shared);
    env.PULUMI_DEBUG_PROVIDERS += `,pulumi-nodejs:${ports.provider}`;
    all.push(`--client=127.0.0.1:${ports.language}`);
  }

  const cli = spawn("pulumi", all, { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] });
  let killed: Promise<void> | undefined;
  kill = () => {
    // The CLI goes first, so that it cannot record that its plugins have died.
    cli.kill("SIGKILL");
    killed = killMarked(folder);
    if (!ownProcesses) killHost();
  };
  for (const stream of [cli.stdout, cli.stderr]) stream.on("data", (data) => (result.output += String(data)));
  const deadline = setTimeout(kill, commandSeconds * 1000);
  const [code, signal] = (await once(cli, "close").finally(() => {
    clearTimeout(deadline);
    server.close();
    plugin.close();
  })) as [number | null, string | null];
  await killed;
  if (result.outcome === "killed") return result;
  if (signal) throw new Error(`pulumi ${args[0]} did not finish in ${commandSeconds} s (${signal}):\n${result.output}`);
  if (code === 0) result.outcome = "succeeded";
  if (!ownProcesses)
    result.output += (await askHost<{ printed: string[] }>({ request: "end" }, shared)).printed.join("\n");
  return result;
}
