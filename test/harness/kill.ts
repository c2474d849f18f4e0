import { equal, ok } from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Stack } from "../../demo/stack";

/**
 * Runs `pulumi up`, and sends SIGKILL to it and to all its children once `isDue` accepts its output, as the end of a CI
 * runner does. Then runs `pulumi cancel`. Fails if the run ends before it is killed.
 */
export async function killWhen(stack: Stack, isDue: (output: string) => boolean, runMinutes: number): Promise<void> {
  const run = stack.pulumi(["up", "--yes", "--skip-preview"], { reject: false, all: true, detached: true });
  let output = "";
  run.all!.on("data", (part: Buffer) => (output += part.toString()));
  const deadline = Date.now() + runMinutes * 60_000;
  while (!isDue(output) && run.exitCode === null && run.signalCode === null && Date.now() < deadline) await sleep(20);
  await killSession(run.pid!);
  const { signal, all } = await run;
  ok(isDue(output), `the run did not reach the point at which it was to be killed:\n${all}`);
  equal(signal, "SIGKILL", `the run ended before it was killed:\n${all}`);
  await stack.pulumi(["cancel", "--yes"]);
}

/** Kills a run once `probe.js` has recorded the end of a step `times` times. */
export async function killAfter(stack: Stack, step: string, times: number, runMinutes: number): Promise<void> {
  const before = endedSteps(stack).length;
  const ended = () => endedSteps(stack).slice(before);
  await killWhen(stack, () => ended().filter((line) => line.startsWith(`${step} `)).length >= times, runMinutes);
  console.log(`        killed after: ${ended().join("; ")}`);
}

/** Returns the steps that runs of this stack have finished, as `probe.js` records them. */
export function endedSteps({ env }: Stack): string[] {
  const file = env.PROBE_COMPARED!;
  return existsSync(file) ? readFileSync(file, "utf8").split("\n").filter(Boolean) : [];
}

/** Pulumi gives each plugin its own process group, so only the session covers all processes of a run. */
async function killSession(session: number): Promise<void> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && runsInSession(name, session));
    if (pids.length === 0) return;
    for (const pid of pids)
      try {
        process.kill(Number(pid), "SIGKILL");
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
      }
    await sleep(50);
  }
  throw new Error(`processes of session ${session} are still running after SIGKILL`);
}

function runsInSession(pid: string, session: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const [state, , , own] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return state !== "Z" && Number(own) === session;
  } catch {
    // The process ended after /proc was listed.
    return false;
  }
}
