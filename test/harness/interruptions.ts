import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import fc from "fast-check";
import { powerCut, powerOn } from "../../devcloud";
import { connectToGuest } from "../../provider/guest/ssh";
import type { Stack } from "../../demo/stack";
import { Cloud } from "../devcloud/cloud";

/** The ways to interrupt a run during a step on `member`. A returned function is called once the run has ended. */
const kinds = {
  /** The first signal waits for running operations; the second does not. */
  "Ctrl-C, twice": async ({ run }) => {
    run.kill("SIGINT");
    await sleep(1000);
    run.kill("SIGINT");
  },
  "kill -9 of the CLI": async ({ run }) => {
    run.kill("SIGKILL");
  },
  "a lost SSH connection": ({ member, stack }) => dropConnections(member, stack),
  "a power cut of the guest": async ({ member }) => {
    await powerCut([member]);
    return () => powerOn([member]);
  },
} satisfies Record<
  string,
  (what: { run: ReturnType<Stack["pulumi"]>; member: string; stack: Stack }) => Promise<void | (() => Promise<void>)>
>;

/** What a run must print after an interruption that it survives. `probe.js` then ends it, so that the change stays unfinished. */
const expectedOutput: Partial<Record<Kind, RegExp>> = {
  "a lost SSH connection": /reconnected; continuing from the current state/,
};

/** Kills the SSH sessions of the login user on a member. */
export async function dropConnections(member: string, stack: Stack): Promise<void> {
  const { guest, close } = await connectToGuest(
    { name: member, address: await addressOf(member) },
    {
      run: "",
      seconds: 20,
      access: { user: "debian", privateKey: readFileSync(stack.keyFile, "utf8") },
      secrets: [],
      log: () => undefined,
    },
  );
  // The command also kills its own session.
  await guest.probe("pkill -KILL -f '^sshd: debian'").catch(() => undefined);
  close();
}

export type Kind = keyof typeof kinds;
export const kindsOfCut = Object.keys(kinds) as Kind[];

/** Picks a value at random. The same seed and place always pick the same value. */
export const drawn = <T>(seed: number, place: number, from: readonly T[]): T =>
  fc.sample(fc.constantFrom(...from), { seed: seed + place, numRuns: 1 })[0]!;

/** The choice of interruptions for a suite's steps. */
export interface Cuts {
  /** Returns the kind of interruption for a step. `place` is the step's index in the suite. */
  kind(step: string, place: number): Kind;
  /** Milliseconds into the step. */
  after(place: number): number;
}

/** The seed changes daily, so a failure can be reproduced on the same day. SEED=number overrides it. */
export const seed = Number(process.env.SEED ?? Math.floor(Date.now() / 86_400_000));
export const today: Cuts = {
  kind: (_, place) => drawn(seed, place, kindsOfCut),
  after: (place) => drawn(seed, 100 + place, [0, 200, 700, 2000]),
};

/** Milliseconds into a step, or a wait for something that the step brings about. */
export type Moment = number | (() => Promise<unknown>);

interface Cut {
  kind: Kind;
  after: Moment;
  /** The time limit of the run. Pulumi has been seen to hang after reporting that its run failed. */
  runMinutes: number;
}

/**
 * Runs `pulumi up`, and interrupts it at the moment `after` in the first of these steps, such as `join` or `join
 * orders-5`, or at the step's end if that comes first. Returns the step, and fails if the run ends without being
 * interrupted. It reads the engine's events, because the printed output omits short steps.
 */
export async function upCutAt(stack: Stack, steps: string[], { kind, after, runMinutes }: Cut): Promise<string> {
  const events = join(stack.program, "..", "events.json");
  rmSync(events, { force: true });
  const held = stack.env.PROBE_HELD!;
  const end = `${held}.end`;
  writeFileSync(held, `^(${steps.join("|")})\\b`);
  const run = stack.pulumi(["up", "--yes", "--skip-preview", "--event-log", events], {
    reject: false,
    all: true,
    timeout: runMinutes * 60_000,
    killSignal: "SIGKILL",
  });
  let ended = false;
  void run.on("exit", () => {
    ended = true;
  });
  try {
    const told = new RegExp(`step \\d+/\\d+ ((${steps.join("|")})\\b[\\w -]*)`);
    const begun = () =>
      told
        .exec(existsSync(events) ? readFileSync(events, "utf8") : "")?.[1]
        ?.replace(/ to .*/, "")
        .trim()
        .split(" ");
    while (!begun() && !ended) await sleep(50);
    const [step, ...on] = (ended ? undefined : begun()) ?? [];
    if (step !== undefined) await (typeof after === "number" ? sleep(after) : after());
    if (ended) {
      const { exitCode, all } = await run;
      throw new Error(`the run exited with ${exitCode} before it was interrupted in ${steps.join(" or ")}:\n${all}`);
    }
    writeFileSync(end, "");
    const then = await kinds[kind]({ run, member: on.at(-1)!, stack });
    rmSync(held);
    const { exitCode, all } = await run;
    await then?.();
    if (exitCode === 0) throw new Error(`${kind} did not cut the run:\n${all}`);
    // The events have every line, and the output leaves some out.
    if (expectedOutput[kind]?.test(readFileSync(events, "utf8")) === false)
      throw new Error(`after ${kind} the run did not print ${expectedOutput[kind]}:\n${all}`);
    return step!;
  } finally {
    for (const file of [held, end]) rmSync(file, { force: true });
    await stack.pulumi(["cancel", "--yes"], { reject: false });
  }
}

async function addressOf(server: string): Promise<string> {
  const cloud = await Cloud.connect("devcloud");
  const { servers } = await cloud.get<{ servers: { name: string; addresses: Record<string, { addr: string }[]> }[] }>(
    "compute",
    "/servers/detail",
  );
  const [address] = Object.values(servers.find(({ name }) => name === server)?.addresses ?? {}).flat();
  if (!address) throw new Error(`no server is called ${server}: ${servers.map(({ name }) => name).join(", ")}`);
  return address.addr;
}
