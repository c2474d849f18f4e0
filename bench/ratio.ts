/** The geometric mean of the ratios of paired measurements, with its 95% confidence interval. */
export interface RatioEstimate {
  mean: number;
  low: number;
  high: number;
}

/** Two-sided 95% quantiles of Student's t distribution, for 1 to 15 degrees of freedom. */
const tQuantiles = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.2, 2.18, 2.16, 2.14, 2.13];

const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);

/** Estimates a ratio from at least two pairs. With more than 16 pairs the interval is slightly too wide. */
export function estimateRatio(ratios: number[]): RatioEstimate {
  if (ratios.length < 2) throw new Error("cannot estimate a ratio from fewer than two pairs");
  const logs = ratios.map(Math.log);
  const mean = sum(logs) / logs.length;
  const variance = sum(logs.map((log) => (log - mean) ** 2)) / (logs.length - 1);
  const margin = (tQuantiles[logs.length - 2] ?? tQuantiles.at(-1)!) * Math.sqrt(variance / logs.length);
  return { mean: Math.exp(mean), low: Math.exp(mean - margin), high: Math.exp(mean + margin) };
}

/** Formats a ratio and compares it with its upper limit. The result is undecided if the interval contains the limit. */
export function formatRatio(label: string, { mean, low, high }: RatioEstimate, limit: number): string {
  const missed = low > limit ? "**not met**" : "**undecided**";
  const interval = `95% interval ${low.toFixed(2)} to ${high.toFixed(2)}`;
  return `- ${label}: **${mean.toFixed(2)}** (${interval}). Aim: at most ${limit}, ${high <= limit ? "met" : missed}.`;
}
