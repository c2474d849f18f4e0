import type { PreflightCheck, PreflightHost } from "./check";

/** The round-trip time above which a link between regions is reported, in milliseconds. */
const maxRoundTripMs = 50;

/** Returns the shortest round trip from a host to each other region, in milliseconds. */
export function roundTripsByRegion({ sight }: PreflightHost, others: PreflightHost[]): Map<string, number> {
  const shortest = new Map<string, number>();
  for (const { name, region } of others) {
    const time = sight.roundTrips?.[name];
    if (region !== undefined && time !== undefined) shortest.set(region, Math.min(time, shortest.get(region) ?? time));
  }
  return shortest;
}

/** Checks the latency to the other regions, which a write that waits for a majority has to bear. */
export const checkRegionLatency: PreflightCheck = (host, others) => {
  const slow = [...roundTripsByRegion(host, others)].filter(([, time]) => time > maxRoundTripMs);
  if (slow.length === 0) return undefined;
  return {
    rule: `a round trip between regions should take at most ${maxRoundTripMs} ms, because replication waits for it`,
    saw: slow.map(([region, time]) => `${Math.round(time)} ms from ${host.region} to ${region}`).join(", "),
    wayForward: "choose closer regions, or make sure that your application can wait that long for each commit",
  };
};

/** Describes the measured round trips between each pair of regions, for the run's log. */
export function describeRoundTrips(hosts: PreflightHost[]): string[] {
  const lines = hosts.flatMap((host) =>
    [...roundTripsByRegion(host, hosts)].map(
      ([region, time]) => [[host.region, region].sort().join(" and "), time] as const,
    ),
  );
  return [...new Map(lines)].map(([pair, time]) => `a round trip between ${pair} takes ${time.toFixed(1)} ms`);
}
