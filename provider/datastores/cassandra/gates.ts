import { Refused } from "../../errors";
import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { isUnitConfirmedStopped, readLastJournalLines, readUnitState } from "../../guest/unit";
import { allMemberNames } from "../../member/runContext";
import { adviceOnResyncingMember } from "../../planning/remedies";
import { heartbeatFile, clientPort } from "./configuration";
import type { CassandraContext } from "./cql";
import { readRing, countSchemaAndMajorVersions, type ClusterInfo } from "./nodetool";
import { isJoiningRing, waitForStreams } from "./streams";
import { systemdUnitName } from "./unit";

/** The timeout for operations that stream no data, such as waiting for the ring or stopping a server. */
export const shortTimeoutSeconds = 300;

type Ring = ClusterInfo["ring"];

/** Returns a member's view of the ring, keyed by member name. Unmanaged nodes are keyed by their address. */
async function readNamedRing(cluster: CassandraContext, name: string): Promise<Ring | undefined> {
  const ring = await cluster.guest(name).then(readRing, () => undefined);
  return (
    ring &&
    Object.fromEntries(Object.entries(ring).map(([address, node]) => [memberNameByAddress(cluster, address), node]))
  );
}

/**
 * Returns the `nodetool status` codes, such as `UN`, that the members in `others` report for the member `name`. An
 * empty result means that `name` is not in their ring.
 *
 * Throws if one of `others` does not respond. Skipping it could hide that `name` still owns data.
 */
export async function readStatusCodesSeenByPeers(
  cluster: CassandraContext,
  others: string[],
  name: string,
): Promise<string[]> {
  const rings = await Promise.all(others.map((other) => readNamedRing(cluster, other)));
  const unresponsive = others.filter((_, index) => !rings[index]);
  if (unresponsive.length > 0)
    throw new Error(
      `cannot determine whether ${name} owns data, because nodetool does not respond on ${unresponsive.join(", ")}. Run \`pulumi up\` again once it responds`,
    );
  return rings.flatMap((ring) => ring![name]?.letters ?? []);
}

/** Returns the name of the member with this address, or the address itself if no member has it. */
export const memberNameByAddress = ({ spec, leaving }: CassandraContext, address: string): string =>
  [...spec.members, ...leaving].find((member) => member.address === address)?.name ?? address;

/**
 * Returns the members that have finished joining and report their own state as normal. It does not check their client
 * ports; `findMembersAcceptingClients` does.
 */
export async function findServingMembers(
  cluster: CassandraContext,
  candidates: string[] = allMemberNames(cluster),
): Promise<string[]> {
  const isMemberServing = async (name: string) =>
    (await readNamedRing(cluster, name))?.[name]?.letters.endsWith("N") &&
    !(await isJoiningRing(await cluster.guest(name)));
  const answers = await Promise.all(candidates.map(isMemberServing));
  return candidates.filter((_, index) => answers[index]);
}

/**
 * Returns the members among `names` that do not listen on the client port. A starting server appears as up in the ring
 * several seconds before it listens.
 */
export async function findMembersWithClosedCqlPort(cluster: CassandraContext, names: string[]): Promise<string[]> {
  const probeClientPort = (guest: Guest) => guest.probe(`ss -Hltn 'sport = :${clientPort}'`);
  const answers = await Promise.all(names.map((name) => cluster.guest(name).then(probeClientPort, () => "")));
  return names.filter((_, index) => answers[index] === "");
}

/**
 * Returns the members that are in the normal state and have an open client port. The state alone is not enough, because
 * a drained server still reports itself as normal.
 */
export async function findMembersAcceptingClients(cluster: CassandraContext): Promise<string[]> {
  const servingNames = await findServingMembers(cluster);
  const closed = await findMembersWithClosedCqlPort(cluster, servingNames);
  return servingNames.filter((name) => !closed.includes(name));
}

/**
 * Waits until the ring is healthy in two consecutive checks. Healthy means:
 * - Every member in `members` listens for clients.
 * - On each of those members, `nodetool status` shows all of `members` as `UN` (up and normal).
 * - The schemas agree. This is checked only if `except` is empty.
 *
 * Members in `except` may be in any state.
 *
 * With `idle`, it first waits for active streams to finish, such as those of a manual repair. Set `idle` before
 * stopping, adding or decommissioning a member, which would break those streams.
 */
export async function waitForHealthyRing(
  cluster: CassandraContext,
  members: string[],
  observer: Guest,
  { except = [], idle = false }: { except?: string[]; idle?: boolean } = {},
): Promise<void> {
  if (idle) await Promise.all(members.map((name) => cluster.guest(name).then(waitForStreams)));
  await waitUntil(
    `${members.join(", ")} to form a healthy ring`,
    { seconds: shortTimeoutSeconds, steady: 2, every: 2000, log: observer.log },
    async () => {
      await throwIfServerExited(observer);
      const closed = await findMembersWithClosedCqlPort(cluster, members);
      if (closed.length > 0) return `the client port is closed on ${closed.join(", ")}`;
      const answers = await Promise.all(
        members.map(async (name) => [name, await readNamedRing(cluster, name)] as const),
      );
      const mismatches = answers.flatMap(([name, ring]) => describeRingMismatch(name, ring, members, except) ?? []);
      if (mismatches.length > 0) return mismatches.join("; ");
      if (except.length > 0) return true;
      // Each major version has different system tables, and therefore its own schema version.
      const { schemas, majors } = await countSchemaAndMajorVersions(observer);
      return (schemas > 0 && schemas <= Math.max(majors, 1)) || `the ring has ${schemas} schema versions`;
    },
  );
}

/** Describes how a member's view of the ring differs from the expected one. Returns undefined if it matches. */
function describeRingMismatch(
  name: string,
  ring: Ring | undefined,
  members: string[],
  except: string[],
): string | undefined {
  if (!ring) return `${name} does not respond`;
  const others = Object.entries(ring).filter(([other]) => !except.includes(other));
  const missing = members.filter((other) => ring[other] === undefined);
  const unhealthy = others.filter(([, { letters }]) => letters !== "UN");
  const unexpected = others.filter(([other]) => !members.includes(other));
  if (missing.length > 0) return `${name} does not see ${missing.join(", ")}`;
  if (unhealthy.length > 0) return describeRingView(name, unhealthy);
  return unexpected.length > 0 ? `${describeRingView(name, unexpected)}, which is not expected in the ring` : undefined;
}

/** Describes the status codes that a member reports for other nodes, such as "db-1 sees db-2 as DN". */
export function describeRingView(name: string, others: [who: string, as: { letters: string }][]): string {
  const each = others.map(([node, { letters }]) => `${node} as ${letters}`);
  return `${name} sees ${each.join(", ")}`;
}

/** Throws if a member's server has exited. The error quotes the last errors in its journal. */
export async function throwIfServerExited(guest: Guest): Promise<void> {
  if (!isUnitConfirmedStopped(await readUnitState(guest, systemdUnitName))) return;
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 400 -u ${systemdUnitName} | grep -E 'ERROR|Exception|not started' | tail -n 3 || true`,
  );
  const [, tables] = /gc_grace_seconds.*Invalid tables: (\S+)/.exec(log) ?? [];
  if (tables !== undefined)
    throw new Refused(
      "cannot start a member that was down for longer than gc_grace_seconds, because deleted rows could reappear",
      `${guest.name} was down for longer than gc_grace_seconds of ${tables.replaceAll(",", ", ")}`,
      `if deleted rows may return in these tables, add them to \`gcGraceExemptions\` and run \`pulumi up\`. Otherwise, if other members kept running, ${adviceOnResyncingMember(guest.name)}. Only if all members went down together, run \`sudo rm ${heartbeatFile}\` on each of them, then run \`pulumi up\` again`,
    );
  throw new Error(
    `Cassandra on ${guest.name} exited: ${log.trim() || (await readLastJournalLines(guest, systemdUnitName))}. Check \`sudo journalctl -u ${systemdUnitName}\` on that member, fix the cause, and run \`pulumi up\` again`,
  );
}
