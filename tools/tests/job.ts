import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Schedulable } from "./schedule";

export const root = join(__dirname, "../..");

/** One process of a test run. */
export interface Job extends Schedulable {
  tier: string;
  name: string;
  /** Default: Node.js. */
  program?: string;
  args: string[];
  /** After this time the process is killed, and the job has failed. */
  minutes: number;
}

/** The totals of one Mocha process, as `test/reporter.js` writes them. */
export interface Report {
  passed: number;
  failures: { title: string; reason: string }[];
  skipped: string[];
  /** The duration of each test file. */
  secondsByFile: Record<string, number>;
}

export interface Result extends Report {
  job: Job;
  seconds: number;
  output: string;
}

export const mocha = "node_modules/mocha/bin/mocha.js";

/** Runs a job, and writes its output to a file in `logs`. With `verbose` the output is also printed as it comes. */
export async function runJob(job: Job, verbose: boolean, logs = join(root, ".test-logs")): Promise<Result> {
  const base = join(logs, job.name.replace(/[^\w.]+/g, "-"));
  const [log, reportFile] = [`${base}.log`, `${base}.json`];
  mkdirSync(logs, { recursive: true });
  for (const file of [log, reportFile]) rmSync(file, { force: true });
  const startedAt = Date.now();
  const child = spawn(job.program ?? process.execPath, job.args, {
    cwd: root,
    env: { ...process.env, TEST_REPORT: reportFile },
    stdio: ["ignore", "pipe", "pipe"],
    timeout: job.minutes * 60_000,
    killSignal: "SIGKILL",
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      appendFileSync(log, text);
      if (verbose) process.stdout.write(text);
    });
  // A process that the job has left behind may hold the pipes open.
  child.once("exit", () => setTimeout(() => child.stdio.forEach((stream) => stream?.destroy()), 5000).unref());
  // A terminal sends Ctrl-C to the child itself.
  const forward = (signal: NodeJS.Signals) => child.kill(signal);
  process.on("SIGTERM", forward).on("SIGHUP", forward);
  const [code, signal] = (await once(child, "close")) as [number | null, string | null];
  process.off("SIGTERM", forward).off("SIGHUP", forward);

  const seconds = (Date.now() - startedAt) / 1000;
  const hasReport = existsSync(reportFile);
  const report: Report = hasReport
    ? JSON.parse(readFileSync(reportFile, "utf8"))
    : { passed: 0, failures: [], skipped: [], secondsByFile: {} };
  const isComplete = code === 0 && (hasReport || job.args[0] !== mocha);
  if (!isComplete && report.failures.length === 0) {
    const ending = signal ?? `exit status ${code}`;
    const reason = `ended with ${ending} after ${Math.round(seconds)} s (limit: ${job.minutes} min)`;
    report.failures.push({ title: job.name, reason: `${reason}\n${output.slice(-1000)}` });
  }
  return { ...report, job, seconds, output };
}
