import { deepEqual, equal, ok } from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import * as sshpk from "sshpk";
import { hostAddress, down, exec, folder as devcloud, reserve, up } from "../../devcloud";
import { engine } from "../../tools/engine";
import { members, type Members } from "../../demo/members";
import { stack, type Stack } from "../../demo/stack";
import { connectToGuest } from "../../provider/guest/ssh";
import { inOrder } from "../support/inOrder";
import { today, upCutAt, type Kind, type Moment } from "./interruptions";
import { endedSteps, killAfter } from "./kill";
import { deleteResources, kinds, resourcesOf, type ResourceKind } from "./resources";
import { mostASecond, Writer, type Database } from "./writer";

const folder = `${devcloud}.trial`;
const compared = join(folder, "compared");
const quiet = () => undefined;

/** An acknowledged row that is missing. `on` names the member, in datastores where every member has all rows. */
export interface Lost {
  id: number;
  on?: string;
}

/** A program that creates one cluster, and the model that simulates its guests. */
export interface Trying {
  /** Folder of the program. */
  program: string;
  cluster: string;
  /** The module that predicts the guests' statuses. */
  model: string;
}

/** A cluster on real guests: a Pulumi stack, SSH access to its members, and a client that writes. */
export abstract class Fixture {
  stack!: Stack;
  /** The time limit of one `pulumi up`. */
  protected readonly runMinutes: number = 18;
  private hasBegun = false;
  private release: () => void = () => undefined;
  private reached: Members | undefined;
  private writer: Writer | undefined;
  private readonly table: string[] = [];

  /** The tests of `suite` run in order, in their own devcloud, starting from an empty stack. */
  constructor(
    suite: Mocha.Suite,
    private readonly trying: Trying,
  ) {
    const begin = () => this.begin();
    suite.timeout("20m");
    inOrder(suite);
    suite.beforeAll(async function () {
      if (process.getuid?.() === 0) return begin();
      console.log("    skipped: guests need root");
      this.skip();
    });
    suite.afterAll(() => this.end());
  }

  private async begin(): Promise<void> {
    this.hasBegun = true;
    rmSync(folder, { recursive: true, force: true });
    const tools = await engine(quiet);
    this.release = await reserve((line) => console.log(`    ${line}`));
    // An earlier run or a demo may have left servers with the same names.
    await down(quiet);
    await up(quiet);
    this.stack = await stack(tools, this.trying.program, folder, "test");
    this.stack.env.PULUMI_DEBUG_COMMANDS = "true"; // for `--event-log`
    this.stack.env.PULUMI_NODEJS_TRANSPILE_ONLY = "true"; // `npm run check` checks the programs' types
    Object.assign(this.stack.env, {
      NODE_OPTIONS: `--require ${join(__dirname, "probe.js")}`,
      PROBE_COMPARED: compared,
      PROBE_HELD: join(folder, "held"),
      PROBE_MODEL: this.trying.model,
    });
    await this.stack.pulumi([
      "config",
      "set-all",
      "--plaintext",
      `privateKeyFile=${this.stack.keyFile}`,
      "--plaintext",
      `client=${hostAddress()}`,
    ]);
  }

  /** Cleans up, even if the setup failed. */
  private async end(): Promise<void> {
    if (!this.hasBegun) return;
    await this.writer?.end();
    this.reached?.close();
    // Stopping the cloud deletes all servers and volumes, even those of a cluster that a failed test left protected.
    await down(quiet);
    rmSync(folder, { recursive: true, force: true });
    this.release();
  }

  get cluster(): Members {
    if (!this.reached) throw new Error("the cluster is not there yet");
    return this.reached;
  }

  /** Reconnects to the current members, whose servers may have changed. */
  async again(): Promise<void> {
    this.reached?.close();
    this.reached = await members(this.stack);
  }

  /** Runs `pulumi up`. A run that hangs is killed before the test times out, so that the failure shows its output. */
  readonly up = () =>
    this.stack.pulumi(["up", "--yes", "--skip-preview"], { timeout: this.runMinutes * 60_000, killSignal: "SIGKILL" });
  readonly refresh = () => this.stack.pulumi(["refresh", "--yes", "--skip-preview"]);
  readonly nothingToDo = () => this.stack.pulumi(["preview", "--expect-no-changes"]);

  /** Turns off `deletionProtection`, and then does `destroyUnprotected`. */
  async destroy(): Promise<string[]> {
    await this.setConfig({ deletionProtection: false });
    await this.up();
    return this.destroyUnprotected();
  }

  /** Runs `pulumi destroy`, and returns the resources of the cluster that the cloud still has. */
  async destroyUnprotected(): Promise<string[]> {
    await this.stack.pulumi(["destroy", "--yes", "--skip-preview"]);
    const left = await Promise.all(
      kinds.map(async (kind) => (await this.namesOf(kind)).map((name) => `${kind} ${name}`)),
    );
    return left.flat();
  }

  private async namesOf(kind: ResourceKind): Promise<string[]> {
    const names = (await resourcesOf(kind)).map(({ name }) => name);
    return names.filter((name) => name.includes(this.trying.cluster)).sort();
  }

  /** Deletes the servers and volumes of members behind Pulumi's back, and refreshes the stack. */
  async lose(...names: string[]): Promise<void> {
    await deleteResources("servers", names);
    await deleteResources("volumes", names);
    await this.refresh();
  }

  /** Checks that `status` reports a healthy cluster, and that a preview has nothing to do. */
  async assertHealthy(): Promise<void> {
    const { exitCode, all } = await this.cli("status");
    equal(exitCode, 0, all);
    await this.nothingToDo();
  }

  /**
   * Sets the program's configuration. Pulumi passes all of it to a dynamic provider, so values that are not marked as
   * secret end up in the state as plain text.
   */
  async setConfig(
    wanted: Record<string, number | boolean | string | string[] | Record<string, string | number | boolean>>,
  ): Promise<void> {
    for (const [key, value] of Object.entries(wanted))
      await this.stack.pulumi([
        "config",
        "set",
        /password/i.test(key) ? "--secret" : "--plaintext",
        key,
        typeof value === "string" ? value : JSON.stringify(value),
      ]);
  }

  /** Returns the lines that the cluster prints in a preview, without the notice about an unfinished last run. */
  async previewed(): Promise<string[]> {
    const { stdout } = await this.stack.pulumi(["preview"]);
    return stdout
      .split("\n")
      .flatMap(
        (line) => new RegExp(`^\\s+\\[${this.trying.cluster}\\] (?!the last run)(.*?)\\s*$`).exec(line)?.[1] ?? [],
      );
  }

  /** Runs a command that must fail, and returns its output. */
  async refused(command: string[]): Promise<string> {
    const { exitCode, all } = await this.stack.pulumi(command, { reject: false, all: true });
    if (exitCode === 0) throw new Error(`pulumi ${command.join(" ")} did not fail:\n${all}`);
    return all!;
  }

  /** Interrupts a run in the first of these steps that it reaches, and returns that step. Fails if it reaches none. */
  async cutAt(steps: string[], kind: Kind, after: Moment): Promise<string> {
    const cut = await upCutAt(this.stack, steps, { kind, after, runMinutes: this.runMinutes });
    const when = typeof after === "number" ? `after ${after} ms` : "once it had acted";
    console.log(`        ${cut}: ${kind}, ${when}`);
    return cut;
  }

  /** Interrupts a run in this step, then runs `pulumi up` again. */
  async cutAndUp(step: string, kind: Kind, after: number): Promise<void> {
    await this.cutAt([step], kind, after);
    await this.up();
  }

  /** Kills a run and all its processes once it has finished a step `times` times. Fails if it never gets there. */
  killAfter(step: string, times = 1): Promise<void> {
    return killAfter(this.stack, step, times, this.runMinutes);
  }

  /** Runs `pulumi up`, and returns the steps that it finished, such as `leave orders-4`. */
  async stepsOfUp(): Promise<string[]> {
    const before = endedSteps(this.stack).length;
    await this.up();
    const steps = endedSteps(this.stack).slice(before);
    console.log(`        then: ${steps.join("; ")}`);
    return steps;
  }

  /**
   * Interrupts one run in each of these steps, as today's seed selects. `first` is the first step's index in the suite.
   */
  async cutEach(steps: string[], first: number): Promise<void> {
    for (const [index, step] of steps.entries())
      await this.cutAt([step], today.kind(step, first + index), today.after(first + index));
  }

  /** Runs this package's CLI on the stack. */
  cli(...args: string[]): execa.ExecaChildProcess {
    return execa(
      "node",
      [join(__dirname, "../../dist/cli/main.js"), ...args, "--cwd", this.stack.program, "--stack", "test"],
      { env: this.stack.env, extendEnv: false, reject: false, all: true },
    );
  }

  async outputs<T>(): Promise<T> {
    return JSON.parse((await this.stack.pulumi(["stack", "output", "--json", "--show-secrets"])).stdout) as T;
  }

  /** Switches the program and this fixture to a new SSH key. Returns the previous key. */
  async newKey(): Promise<string> {
    const former = readFileSync(this.stack.keyFile, "utf8");
    this.stack.keyFile = join(folder, "id_ed25519.new");
    writeFileSync(this.stack.keyFile, sshpk.generatePrivateKey("ed25519").toString("ssh-private"), { mode: 0o600 });
    await this.setConfig({ privateKeyFile: this.stack.keyFile });
    return former;
  }

  /** Returns whether a member accepts this key for its login user. */
  async admits(name: string, privateKey: string): Promise<boolean> {
    return connectToGuest(
      { name, address: this.cluster.address(name) },
      { run: "", seconds: 3, access: { user: "debian", privateKey }, secrets: [], log: () => undefined },
    ).then(
      ({ close }) => {
        close();
        return true;
      },
      (error) => {
        if (!String(error).includes("authentication methods failed")) throw error;
        return false;
      },
    );
  }

  /** Runs a command on a member over a new connection, which also works after a reboot or while other members are off. */
  async runOn(name: string, command: string): Promise<string> {
    const access = { user: "debian", privateKey: readFileSync(this.stack.keyFile, "utf8") };
    const { guest, close } = await connectToGuest(
      { name, address: this.cluster.address(name) },
      { run: "", seconds: 20, access, secrets: [], log: () => undefined },
    );
    return (await guest.probe(command).finally(close)).trim();
  }

  /** Returns the zones, volume types and volume names that the cloud reports. */
  async whereabouts(): Promise<Record<"zones" | "types", Record<string, string>> & { volumes: string[] }> {
    const ask = async <T>(...what: string[]) =>
      JSON.parse((await exec(["openstack", "--os-cloud", "devcloud", ...what, "-f", "json"])).stdout) as T;
    const shown = await Promise.all(
      this.cluster.names.map(async (name) =>
        ask<Record<string, unknown> & { volumes_attached: { id: string }[] }>("server", "show", name),
      ),
    );
    const volumes = await ask<{ ID: string; Name: string; Type: string }[]>("volume", "list", "--long");
    const named = (value: (each: (typeof shown)[number]) => string) =>
      Object.fromEntries(this.cluster.names.map((name, index) => [name, value(shown[index]!)]));
    return {
      zones: named((each) => String(each["OS-EXT-AZ:availability_zone"])),
      types: named((each) => volumes.find(({ ID }) => ID === each.volumes_attached[0]!.id)!.Type),
      volumes: volumes.map(({ Name }) => Name).sort(),
    };
  }

  /** Returns the names of the cluster's servers in the cloud. */
  servers(): Promise<string[]> {
    return this.namesOf("servers");
  }

  /** Waits until all members take part again. */
  protected abstract settled(): Promise<void>;
  /** Connects the client that will write. */
  protected abstract client(): Promise<Database>;
  /** Returns the acknowledged rows that are missing. */
  protected abstract lostOf(acknowledged: number[]): Promise<Lost[]>;

  /** Starts a client that writes until `nothingLost` is called. */
  async write(): Promise<void> {
    this.writer = new Writer(await this.client());
  }

  /** Waits until one more row of the client is acknowledged. */
  async untilItWrites(): Promise<void> {
    const before = this.writer!.soFar().length;
    await until("the client to write again", async () => this.writer!.soFar().length > before, 300);
  }

  /** Returns the time at which the client's first write after `time` was acknowledged, in milliseconds. */
  firstWriteAfter(time: number): number {
    return this.writer!.firstAfter(time);
  }

  private lost = (): Promise<Lost[]> => this.lostOf(this.writer!.soFar());

  /**
   * Returns OpenSSL's verdict on a TLS handshake with a member, verified with these CAs. `as` holds the options for a
   * client certificate and key on that guest.
   */
  handshake(name: string, end: string, authorities: string, as = ""): Promise<string> {
    return this.cluster.guest(name).probe(
      `authorities=$(mktemp); cat >"$authorities"
(sleep 1) | timeout 10 openssl s_client ${end} ${as} -verify_return_error -CAfile "$authorities" 2>&1 | tr -d '\\000' | grep -aE '^Verif|alert' || true; rm "$authorities"`,
      authorities,
    );
  }

  /** Counts the lines with this text in a member's journal. */
  async told(name: string, text: string, unit: string): Promise<number> {
    return Number(await this.cluster.guest(name).probe(`journalctl -q -o cat ${unit} | grep -c -e '${text}' || true`));
  }

  /**
   * Runs `act`, and asserts that no acknowledged row is lost and that writes never stall for more than `within`
   * seconds. The client gives up on an unresponsive member after `patience` seconds. `mayLose` is the number of seconds
   * of writes that the datastore itself may lose in a failure. `whole` is false while a member is down on purpose.
   */
  async during(
    operation: string,
    act: () => Promise<unknown>,
    { within = 60, patience: waitOptions = 15, mayLose = 0, whole = true } = {},
  ): Promise<void> {
    const writer = this.writer!;
    writer.patience = waitOptions * 1000;
    writer.fared();
    await act();
    const { rows, longestGap, seconds } = writer.fared();
    await this.again();
    if (whole) await this.settled();
    const lost = await this.lost();
    writer.forget(lost);
    this.table.push(
      `${operation.padEnd(40)}${String(rows).padStart(6)}${String(lost.length).padStart(6)}  ${(longestGap / 1000).toFixed(1).padStart(9)} s  ${seconds.toFixed(0).padStart(7)}`,
    );
    ok(
      lost.length <= mayLose * mostASecond,
      `${operation}: acknowledged rows were lost: ${lost
        .slice(0, 50)
        .map(({ id, on = "" }) => `${on} ${id}`)
        .join(", ")}`,
    );
    ok(
      rows > 0 && longestGap < within * 1000,
      `${operation}: ${rows} rows in ${seconds} s, ${longestGap / 1000} s without one; the client's last failure: ${writer.failure}`,
    );
  }

  /**
   * Stops the client, prints its statistics, and checks all its rows again. Also asserts that steps were compared with
   * the simulation.
   */
  async nothingLost(): Promise<void> {
    await this.writer!.stop();
    console.log(
      ["operation".padEnd(40) + "  rows  lost  longest gap  seconds", ...this.table]
        .map((line) => `        ${line}`)
        .join("\n"),
    );
    await this.again();
    deepEqual(await this.lost(), []);
    const steps = endedSteps(this.stack);
    console.log(`        ${steps.length} steps ended as the simulated guests predict`);
    ok(steps.length > 0);
  }
}

export async function until(what: string, holds: () => Promise<boolean>, seconds = 120): Promise<void> {
  let why = "";
  for (const end = Date.now() + seconds * 1000; Date.now() < end; await sleep(1000))
    if (
      await holds().catch((error) => {
        why = `: ${String(error)}`;
        return false;
      })
    )
      return;
  throw new Error(`waited ${seconds} s for ${what}${why}`);
}
