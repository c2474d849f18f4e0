import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { runQuery, type Query } from "./queries";

/** What a server says of its ring. */
export interface Told {
  /** By address: `nodetool`'s two letters, Cassandra's own id, and the rack. */
  ring: Record<string, { letters: string; id: string; rack: string }>;
  /** How many versions of the schema its members have. One that has just left stands there as unreachable for a while. */
  schemas: number;
  /** By keyspace: how many members hold each row, in the data center that has most. */
  copies: Record<string, number>;
}

/** Cassandra's own keyspaces that are dealt to members as those of clients are. */
export const ownKeyspaces = ["system_auth", "system_distributed", "system_traces"];
/** All of Cassandra's own keyspaces. Those of clients may begin with `system` too. */
const systemKeyspaces = [...ownKeyspaces, "system", "system_schema", "system_views", "system_virtual_schema"];

/** Has `nodetool` say or do something on a member. It starts a JVM each time, which takes a second. */
export const nodetool = (...words: string[]): string => sh`nodetool ${words}`;

const underWay = new WeakMap<Guest, Map<Query, Promise<string>>>();

/**
 * Returns what `nodetool` prints on a member, or an empty string if its server does not answer. Concurrent callers share
 * one answer: otherwise a step on 50 members would send 50 queries to each of them.
 */
export function answerTo(query: Query, guest: Guest): Promise<string> {
  const asked = underWay.get(guest) ?? new Map<Query, Promise<string>>();
  const answer =
    asked.get(query) ??
    runQuery(guest, query)
      .then(({ output }) => output)
      .finally(() => asked.delete(query));
  underWay.set(guest, asked.set(query, answer));
  return answer;
}

/** Returns a server's view of its ring, or the reason why it does not answer. */
export async function ask(guest: Guest): Promise<{ told?: Told; why: string }> {
  const status = await runQuery(guest, "status");
  if (status.error !== undefined) return { why: reasonIn(status.output + status.error) };
  const description = await runQuery(guest, "describecluster");
  if (description.error !== undefined) return { why: reasonIn(description.output + description.error) };
  return { told: { ring: ringIn(status.output), ...clusterIn(description.output) }, why: "" };
}

/** The ring alone, as a server sees it: half the work. Undefined where it says nothing. */
export async function ringOn(guest: Guest): Promise<Told["ring"] | undefined> {
  const ring = ringIn(await answerTo("status", guest));
  return Object.keys(ring).length > 0 ? ring : undefined;
}

/** How many versions of the schema a server sees in its ring, and how many major versions of Cassandra. 0 if it says nothing. */
export async function versionsOn(guest: Guest): Promise<{ schemas: number; majors: number }> {
  const description = await answerTo("describecluster", guest);
  const majors = [...description.matchAll(/^\s+(\d+\.\d+)\.\S+: \[/gm)].map(([, major]) => major);
  return { schemas: clusterIn(description).schemas, majors: new Set(majors).size };
}

/** The line that says why `nodetool` failed. */
const reasonIn = (answer: string): string =>
  answer
    .split("\n")
    .find((line) => /^(nodetool|error|java|Caused)/i.test(line))
    ?.trim() ?? "nodetool says nothing";

const ringIn = (status: string): Told["ring"] =>
  Object.fromEntries(
    [...status.matchAll(/^([UD?][NLJM]) +(\S+) .* ([0-9a-f-]{36}) +(\S.*?) *$/gm)].map(
      ([, letters = "", address = "", id = "", rack = ""]) => [address, { letters, id, rack }],
    ),
  );

const clusterIn = (description: string): Pick<Told, "schemas" | "copies"> => ({
  schemas: [...description.matchAll(/^\s+[0-9a-f-]{36}: \[/gm)].length,
  copies: Object.fromEntries(
    [...description.matchAll(/^\s+(\S+) -> Replication class: \S+ \{(.*)\}$/gm)].map(([, keyspace = "", text = ""]) => [
      keyspace,
      Math.max(0, ...[...text.matchAll(/=(\d+)/g)].map(([, count]) => Number(count))),
    ]),
  ),
});

/**
 * How many members hold each row: in the keyspaces of clients that have most and fewest, and in the one of Cassandra's
 * own that has fewest.
 */
export function copiesIn({ copies }: Told): { copies: number; fewest?: number; own: number } {
  const clients = Object.entries(copies).flatMap(([name, count]) => (systemKeyspaces.includes(name) ? [] : [count]));
  return {
    copies: Math.max(1, ...clients),
    ...(clients.length > 0 && { fewest: Math.min(...clients) }),
    own: Math.min(...ownKeyspaces.map((name) => copies[name] ?? 0)),
  };
}
