// The program behind `npm test`, `test:unit`, `test:e2e` and `test:full`. CONTRIBUTING.md describes them.
import { availableParallelism } from "node:os";
import { runJob, type Job, type Result } from "./job";
import { describeUnmetNeeds } from "./needs";
import { schedule } from "./schedule";
import { select, UsageError } from "./select";
import { summarize, formatTimings } from "./summary";
import { guests } from "./tiers";

const startedAt = Date.now();
const log = (line: string): void => console.log(`[${((Date.now() - startedAt) / 60_000).toFixed(1)} min] ${line}`);

/** A failure in one of these tiers ends the run early. */
const quickTiers = ["check", "unit"];

/**
 * Runs the jobs and returns the results of those that started. No more start after a signal or a quick-tier failure.
 */
async function runAll(jobs: Job[], isSerial: boolean): Promise<Result[]> {
  const results: Result[] = [];
  let isStopped = false;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => (isStopped = true));
  // Jobs spend some time waiting, so oversubscribe the cores slightly to keep them busy.
  await schedule(jobs, isSerial ? 0 : availableParallelism() + 0.5, async (job) => {
    if (isStopped) return;
    if (isSerial) log(`started ${job.name}`);
    const result = await runJob(job, isSerial);
    results.push(result);
    const hasFailed = result.failures.length > 0;
    if (hasFailed && !isSerial) console.log(result.output);
    log(`${hasFailed ? "FAILED" : "ok"} ${job.name} (${Math.round(result.seconds)} s)`);
    if (hasFailed && !isSerial && quickTiers.includes(job.tier)) isStopped = true;
    if (job.exclusive === guests) results.push(await removeDevcloud(job));
  });
  return results;
}

/** Removes the guests of a job, even if the job was killed. */
const removeDevcloud = (job: Job): Promise<Result> =>
  runJob({ ...job, name: "devcloud down", args: [...process.execArgv, "devcloud/main.ts", "down"], minutes: 5 }, false);

async function main([command = "", ...names]: string[]): Promise<boolean> {
  // Each running build and job listens for signals.
  process.setMaxListeners(100);
  // Tests delete their devcloud, so keep it separate from the contributor's.
  process.env.DEVCLOUD = ".devcloud.test";
  process.env.QUICK = command === "full" ? "0" : "1";
  if (command === "full") log(`SEED=${(process.env.SEED ??= String(Math.floor(Date.now() / 86_400_000)))}`);
  const selected = select(command, names).map((each) => ({ ...each, unmet: describeUnmetNeeds(each.tier.needs) }));
  const omissions = selected.filter(({ unmet }) => unmet).map(({ tier, unmet }) => `tier ${tier.name}: ${unmet}`);
  for (const omission of omissions) log(`skipping ${omission}`);
  const runnable = selected.filter(({ unmet }) => !unmet);
  // Downloads and builds come first, because their load would make tests time out.
  const caches = new Set(runnable.flatMap(({ tier, isWhole }) => (isWhole ? tier.caches : [])));
  await Promise.all([...caches].map((build) => build(log)));

  const jobs = runnable.flatMap((each) => each.jobs);
  const results = await runAll(jobs, ["e2e", "full"].includes(command) || jobs.length === 1);
  const notStarted = jobs.filter((job) => !results.some((result) => result.job === job)).length;
  if (notStarted > 0) omissions.push(`${notStarted} jobs, because the run ended early`);
  const { text, passed } = summarize(results, omissions, process.env.CI === "true");
  log(`finished; the output of each job is in .test-logs\n${formatTimings(results)}\n${text}`);
  return passed && notStarted === 0 && jobs.length > 0;
}

main(process.argv.slice(2)).then(
  (passed) => (process.exitCode = passed ? 0 : 1),
  (error: unknown) => {
    console.error(error instanceof UsageError ? error.message : error);
    process.exit(2);
  },
);
