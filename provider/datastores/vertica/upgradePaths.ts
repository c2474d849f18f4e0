/** Returns the major version of a release, such as `24.4` for `24.4.0-0`. */
export const majorVersionOf = (release: string): string => release.split(".").slice(0, 2).join(".");

/**
 * Returns the major version that follows the given one. Vertica upgrades cannot skip a major version. Since 23.3,
 * versions are named by year and quarter.
 */
export function nextMajorVersion(series: string): string {
  const [year = 0, quarter = 0] = series.split(".").map(Number);
  if (year === 12) return "23.3";
  return quarter === 4 ? `${year + 1}.1` : `${year}.${quarter + 1}`;
}
