import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { runNodetoolQuery, type NodetoolQuery } from "./queries";
import { maxAuthReplicationFactor } from "./seeds";
import type { RingView } from "./status";

/** A server's view of its cluster, from `nodetool status` and `nodetool describecluster`. */
export interface ClusterInfo {
  /** The two-letter status code, host ID and rack of each node, by address. */
  ring: Record<string, { letters: string; id: string; rack: string }>;
  /**
   * The number of distinct schema versions. Unreachable nodes are not counted, including any that just left the ring.
   */
  schemas: number;
  /** The replication factor of each keyspace. With several data centers, it is the highest one. */
  copies: Record<string, number>;
  /** The keyspaces whose replication strategy ignores racks. */
  rackUnaware: string[];
}

/** The system keyspaces that are replicated across members, as user keyspaces are. */
export const replicatedSystemKeyspaces = ["system_auth", "system_distributed", "system_traces"];
/** All system keyspaces. They are listed by name, because a user keyspace may also begin with `system`. */
export const systemKeyspaces = [
  ...replicatedSystemKeyspaces,
  "system",
  "system_schema",
  "system_views",
  "system_virtual_schema",
];

/** Returns a `nodetool` shell command. Each such command starts a JVM, which takes about a second. */
export const nodetoolCommand = (...words: string[]): string => sh`nodetool ${words}`;

const pendingQueries = new WeakMap<Guest, Map<NodetoolQuery, Promise<string>>>();

/**
 * Returns the output of a read-only `nodetool` command, or an empty string if the server does not respond. Concurrent
 * callers share one call. Otherwise a step on 50 members would send 50 queries to each of them.
 */
export function readNodetoolOutput(query: NodetoolQuery, guest: Guest): Promise<string> {
  const pending = pendingQueries.get(guest) ?? new Map<NodetoolQuery, Promise<string>>();
  const answer =
    pending.get(query) ??
    runNodetoolQuery(guest, query)
      .then(({ output }) => output)
      .finally(() => pending.delete(query));
  pendingQueries.set(guest, pending.set(query, answer));
  return answer;
}

/** Returns a server's view of its ring, or the reason why it does not answer. */
export async function readClusterInfo(guest: Guest): Promise<{ told?: ClusterInfo; why: string }> {
  const status = await runNodetoolQuery(guest, "status");
  if (status.error !== undefined) return { why: parseFailureReason(status.output + status.error) };
  const description = await runNodetoolQuery(guest, "describecluster");
  if (description.error !== undefined) return { why: parseFailureReason(description.output + description.error) };
  return { told: { ring: parseRing(status.output), ...parseClusterDescription(description.output) }, why: "" };
}

/** Returns a server's view of its ring. Throws if the server does not answer. */
export async function requireClusterInfo(guest: Guest): Promise<ClusterInfo> {
  const { told: info, why } = await readClusterInfo(guest);
  if (info) return info;
  throw new Error(`nodetool does not respond on ${guest.name}: ${why}. Run \`pulumi up\` again once it responds`);
}

/**
 * Returns the nodes that `nodetool status` lists on a member, or undefined if the server does not respond. It needs one
 * query, whereas `readClusterInfo` needs two.
 */
export async function readRing(guest: Guest): Promise<ClusterInfo["ring"] | undefined> {
  const ring = parseRing(await readNodetoolOutput("status", guest));
  return Object.keys(ring).length > 0 ? ring : undefined;
}

/**
 * Counts the schema versions and the major Cassandra versions in a server's ring. Both are 0 if it does not respond.
 */
export async function countSchemaAndMajorVersions(guest: Guest): Promise<{ schemas: number; majors: number }> {
  const description = await readNodetoolOutput("describecluster", guest);
  const majors = [...description.matchAll(/^\s+(\d+\.\d+)\.\S+: \[/gm)].map(([, major]) => major);
  return { schemas: parseClusterDescription(description).schemas, majors: new Set(majors).size };
}

/** Returns the line of `nodetool`'s output that explains its failure. */
const parseFailureReason = (answer: string): string =>
  answer
    .split("\n")
    .find((line) => /^(nodetool|error|java|Caused)/i.test(line))
    ?.trim() ?? "nodetool says nothing";

const parseRing = (status: string): ClusterInfo["ring"] =>
  Object.fromEntries(
    [...status.matchAll(/^([UD?][NLJM]) +(\S+) .* ([0-9a-f-]{36}) +(\S.*?) *$/gm)].map(
      ([, letters = "", address = "", id = "", rack = ""]) => [address, { letters, id, rack }],
    ),
  );

const parseClusterDescription = (description: string): Omit<ClusterInfo, "ring"> => ({
  schemas: [...description.matchAll(/^\s+[0-9a-f-]{36}: \[/gm)].length,
  copies: Object.fromEntries(
    [...description.matchAll(/^\s+(\S+) -> Replication class: \S+ \{(.*)\}$/gm)].map(([, keyspace = "", text = ""]) => [
      keyspace,
      Math.max(0, ...[...text.matchAll(/=(\d+)/g)].map(([, count]) => Number(count))),
    ]),
  ),
  rackUnaware: [...description.matchAll(/^\s+(\S+) -> Replication class: SimpleStrategy /gm)].map(
    ([, name = ""]) => name,
  ),
});

/** Summarises the replication of the keyspaces for a member's status. */
export function replicationFactorsOf({
  copies,
  rackUnaware,
}: ClusterInfo): Pick<RingView, "copies" | "fewest" | "own" | "keyspaces"> {
  const userKeyspaces = Object.entries(copies)
    .filter(([name]) => !systemKeyspaces.includes(name))
    .sort();
  const userFactors = userKeyspaces.map(([, count]) => count);
  const systemFactors = replicatedSystemKeyspaces.map((name) => copies[name] ?? 0);
  const describe = ([name, count]: [string, number]) =>
    [name, { copies: count, ...(rackUnaware.includes(name) && { ignoresRacks: true as const }) }] as const;
  return {
    copies: Math.max(1, ...userFactors, ...systemFactors.filter((count) => count > maxAuthReplicationFactor)),
    ...(userFactors.length > 0 && {
      fewest: Math.min(...userFactors),
      keyspaces: Object.fromEntries(userKeyspaces.map(describe)),
    }),
    own: Math.min(...systemFactors),
  };
}
