/** The major version of a release: `24.4` of `24.4.0-0`. */
export const seriesOf = (release: string): string => release.split(".").slice(0, 2).join(".");

/**
 * The one major version that may open the data of another. Vertica is upgraded through each of them, and from 23.3 on
 * they are named by year and quarter.
 */
export function nextAfter(series: string): string {
  const [year = 0, quarter = 0] = series.split(".").map(Number);
  if (year === 12) return "23.3";
  return quarter === 4 ? `${year + 1}.1` : `${year}.${quarter + 1}`;
}
