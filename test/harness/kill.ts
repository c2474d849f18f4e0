import { equal, ok } from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Stack } from "../../demo/stack";

/**
 * Runs `pulumi up`, and sends SIGKILL to it and to all its children once a step has ended `times` times, as the end of a
 * CI runner does. Then runs `pulumi cancel`. Fails if the run ends before it is killed.
 */
export async function killAfter(stack: Stack, step: string, times: number, runMinutes: number): Promise<void> {
  const before = endedSteps(stack).length;
  const isDue = () =>
    endedSteps(stack)
      .slice(before)
      .filter((line) => line.startsWith(`${step} `)).length >= times;
  const run = stack.pulumi(["up", "--yes", "--skip-preview"], { reject: false, all: true, detached: true });
  const deadline = Date.now() + runMinutes * 60_000;
  while (!isDue() && run.exitCode === null && run.signalCode === null && Date.now() < deadline) await sleep(20);
  await killSession(run.pid!);
  const { signal, all } = await run;
  ok(isDue(), `the run did not finish the step ${step} ${times} times:\n${all}`);
  equal(signal, "SIGKILL", `the run ended before it was killed:\n${all}`);
  console.log(`        killed after: ${endedSteps(stack).slice(before).join("; ")}`);
  await stack.pulumi(["cancel", "--yes"]);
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
