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
import { stackSettings } from "./secrets";
import { serveWorlds } from "./server";
import type { Event, Listener, Participant, World } from "./world";
import { lightCli } from "../support/lightCli";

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
  /** The output of the CLI and the provider. */
  output: string;
  /** The actions that were completed in the world, in order. */
  actions: string[];
  /** Set if the run says nothing about this world, because it answered differently from the first world. */
  divergence?: string;
}

const stateFile = "state/.pulumi/stacks/shop/dev.json";
const commandSeconds = 600;

/** One `pulumi` command. It gets a new folder with the state alone, so the lock of a killed command is gone. */
export class Command {
  static started = 0;

  private readonly folder: string;
  private killed?: Promise<void>;
  private kill = (): void => undefined;

  /** `cluster` is what the program declares. */
  constructor(
    state: string,
    private readonly cluster: object | null,
    private readonly options: RunOptions,
  ) {
    this.folder = createProject(state, cluster);
  }

  /** The text of the state file. */
  get checkpoint(): string {
    return readFileSync(join(this.folder, stateFile), "utf8");
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Returns a result for each world. Several worlds need the long-lived host, and cannot be killed. */
  async run(args: string[], worlds: World[]): Promise<Result[]> {
    Command.started++;
    const actions = worlds.map((): string[] => []);
    const participants = worlds.map((world, index): Participant => ({
      world,
      listener: (event) => this.hear(event, actions[index]!),
    }));
    const [server, plugin] = await Promise.all([serveWorlds(participants), servePlugin(participants)]);
    const { outcome, output } = await this.spawn(args, server.url, plugin.port, worlds.length).finally(() => {
      server.close();
      plugin.close();
    });
    const hasReports = !this.options.ownProcesses && outcome !== "killed";
    const reports = hasReports ? await askHost<Report[]>({ request: "end" }, await sharedEnvironment()) : [];
    return participants.map(({ divergence }, index) => ({
      outcome,
      output: output + (reports[index]?.printed.join("\n") ?? ""),
      actions: actions[index]!,
      divergence: reports[index]?.divergence ?? divergence,
    }));
  }

  private async hear(event: Event, actions: string[]): Promise<void> {
    const { listener, failAt, killAt } = this.options;
    const label = `${event.when} ${event.action}`;
    if (this.killed) return never;
    if (event.when === "after") actions.push(event.action);
    await listener?.(event);
    if (failAt?.test(label)) throw new Error(`simulated failure ${label}`);
    if (!killAt?.test(label)) return;
    this.kill();
    return never;
  }

  private async spawn(args: string[], url: string, pluginPort: number, worlds: number) {
    const { folder, cluster } = this;
    const { flags = [], ownProcesses = false } = this.options;
    const shared = await sharedEnvironment();
    const env: NodeJS.ProcessEnv = {
      ...shared,
      ...markedAs(folder),
      ...lightCli(join(folder, "home"), shared),
      PULUMI_BACKEND_URL: `file://${join(folder, "state")}`,
      PULUMI_DEBUG_PROVIDERS: `openstack:${pluginPort}`,
      VAULT_SERVER_URL: url,
    };
    const all = [...args, ...flags, "--stack=dev", "--non-interactive"];
    const urls = Array.from({ length: worlds }, (_, index) => `${url}/${index}`);
    if (ownProcesses) {
      env.NODE_OPTIONS = `--require ${JSON.stringify(join(__dirname, "processes/preload.js"))}`;
      env.SIMULATED_WORLD = urls[0];
    } else {
      const ports = await askHost<Record<string, number>>({ request: "begin", cluster, worlds: urls }, shared);
      env.PULUMI_DEBUG_PROVIDERS += `,pulumi-nodejs:${ports.provider}`;
      all.push(`--client=127.0.0.1:${ports.language}`);
    }

    const cli = spawn("pulumi", all, { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] });
    this.kill = () => {
      // The CLI goes first, so that it cannot record that its plugins have died.
      cli.kill("SIGKILL");
      this.killed = killMarked(folder);
      if (!ownProcesses) killHost();
    };
    let output = "";
    for (const stream of [cli.stdout, cli.stderr]) stream.on("data", (data) => (output += String(data)));
    let isLate = false;
    const deadline = setTimeout(() => {
      isLate = true;
      this.kill();
    }, commandSeconds * 1000);
    const [code] = (await once(cli, "close").finally(() => clearTimeout(deadline))) as [number | null];
    await this.killed;
    if (isLate) throw new Error(`pulumi ${args[0]} did not finish in ${commandSeconds} s:\n${output}`);
    const outcome: Result["outcome"] = this.killed ? "killed" : code === 0 ? "succeeded" : "failed";
    return { outcome, output };
  }
}

/** Holds a killed run until its processes are gone. */
const never = new Promise<void>(() => undefined);

/** The host's report on the provider of one world. */
interface Report {
  printed: string[];
  divergence?: string;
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
    VAULT_SERVER_TOKEN: "simulated",
  })));
