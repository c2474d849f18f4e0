import type { Result } from "./job";

const sum = (numbers: number[]): number => numbers.reduce((total, each) => total + each, 0);

/** Returns the time that the jobs of each tier took, and the ten slowest files. */
export function formatTimings(results: Result[]): string {
  const line = (seconds: number, name: string) => `${seconds.toFixed(0).padStart(6)} s  ${name}`;
  const tiers = [...new Set(results.map(({ job }) => job.tier))].map((tier) =>
    line(sum(results.filter(({ job }) => job.tier === tier).map(({ seconds }) => seconds)), tier),
  );
  const slowest = results
    .flatMap(({ secondsByFile }) => Object.entries(secondsByFile))
    .sort(([, a], [, b]) => b - a)
    .slice(0, 10)
    .map(([file, seconds]) => line(seconds, file));
  return ["Tiers (the sum of their jobs, which overlap):", ...tiers, "Slowest files:", ...slowest].join("\n");
}

/**
 * Returns the last lines of a run, and whether it has passed. `omissions` describes the tiers and jobs that did not run.
 * In CI, anything that was skipped fails the run.
 */
export function summarize(results: Result[], omissions: string[], isCi: boolean): { text: string; passed: boolean } {
  const failures = results.flatMap((result) => result.failures);
  const skipped = [...omissions, ...results.flatMap((result) => result.skipped)];
  if (isCi && skipped.length > 0 && failures.length === 0)
    failures.push({ title: "skipped tests", reason: "with CI=true, every test must run" });
  const lines = [
    ...skipped.map((what) => `skipped: ${what}`),
    ...failures.map(({ title, reason }) => `failed: ${title}\n${reason.replace(/^/gm, "  ")}`),
    `${sum(results.map(({ passed }) => passed))} passed, ${failures.length} failed, ${skipped.length} skipped`,
  ];
  return { text: lines.join("\n"), passed: failures.length === 0 };
}
