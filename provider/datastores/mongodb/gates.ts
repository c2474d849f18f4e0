import { isConnectionLost, reason } from "../../errors";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { hasEnded, stateOf } from "../../guest/unit";
import { names } from "../../planning/spec";
import { summarizeMembers } from "../../member/status";
import { nameOf, type MongoDb } from "./configuration";
import {
  hasAllData,
  lagOf,
  mostLag,
  optimeIn,
  primaryHostIn,
  setOf,
  toldOn,
  type Config,
  type Told,
} from "./replication";
import { groupOf, hasVolume } from "./roles";
import { unitOf } from "./vendor";

/** The timeout for waits that involve no data transfer. */
export const gateSeconds = 300;
/** The time without progress after which a long operation, such as an initial sync, times out. */
export const stillSeconds = 1800;

/** Queries the replication state of these members in parallel. An unreachable member gets an undefined `state`. */
export async function toldByAll(cluster: MongoDb, members: string[]): Promise<Map<string, Told>> {
  const query = async (name: string): Promise<Told> => {
    try {
      const guest = await cluster.guest(name);
      const unit = await stateOf(guest, unitOf(name));
      return unit === "active" ? await toldOn(guest) : { status: { ok: 0, errmsg: `MongoDB is ${unit}` } };
    } catch (error) {
      return { status: { ok: 0, errmsg: reason(error) }, ...(isConnectionLost(error) && { isCutOff: true }) };
    }
  };
  return new Map(await Promise.all(members.map(async (name) => [name, await query(name)] as const)));
}

/** The primary of a replica set, and the set's configuration. */
export interface Primary {
  guest: Guest;
  config: Config;
  told: Told;
}

/** Returns the current primary among the replies. A stale primary that has not stepped down yet has an older term. */
const findCurrentPrimary = (replicationByMember: Map<string, Told>): [string, Told] | undefined =>
  [...replicationByMember]
    .filter(([, { state, config }]) => state === "primary" && config)
    .sort(([, a], [, b]) => optimeIn(b)![0] - optimeIn(a)![0])[0];

/** Waits until a member's replica set has a primary, and returns that primary. */
export async function primaryOf(cluster: MongoDb, member: string): Promise<Primary> {
  const { log } = await cluster.guest(member);
  let found: [string, Told] | undefined;
  await eventually(`${groupOf(member)} to have a primary`, { seconds: gateSeconds, every: 2000, log }, async () => {
    const replicationByMember = await toldByAll(cluster, setOf(cluster, member));
    found = findCurrentPrimary(replicationByMember);
    return found !== undefined || summarizeReplication(replicationByMember);
  });
  const [name, replication] = found!;
  return { guest: await cluster.guest(name), config: replication.config!, told: replication };
}

/** Describes one member's replication state for a message. */
export const wordsOf = (name: string, replication: Told): string => `${name} is ${statePhrase(replication)}`;

/** Describes the replication states of several members for a message, grouping the members with the same state. */
export const summarizeReplication = (replicationByMember: Map<string, Told>): string =>
  summarizeMembers([...replicationByMember], statePhrase);

const statePhrase = ({ state, status }: Told): string => state ?? `not responding (${status.errmsg})`;

/**
 * Waits until a member's replica set is healthy in two consecutive checks: every voter has a full copy of the data,
 * follows the same primary with little lag, and has the same replica set configuration.
 */
export async function gate(cluster: MongoDb, member: string): Promise<void> {
  const { log } = await cluster.guest(member);
  const members = setOf(cluster, member);
  const waitOptions = { seconds: gateSeconds, steady: 2, every: 1000, log };
  await eventually(`${groupOf(member)} to be a healthy replica set`, waitOptions, async () => {
    const replicationByMember = await toldByAll(cluster, members);
    const primary = [...replicationByMember.values()].find(({ state, config }) => state === "primary" && config);
    if (!primary) return `no primary: ${summarizeReplication(replicationByMember)}`;
    const voters = primary.config!.members.filter(({ votes }) => votes > 0).map(({ host }) => nameOf(cluster, host));
    const disconnected = voters
      .map((name) => replicationByMember.get(name))
      .find((replication) => replication?.isCutOff);
    if (disconnected) throw new Error(`${disconnected.status.errmsg}. Run \`pulumi up\` again`);
    const problems = voters.flatMap((name) => voterProblems(name, replicationByMember.get(name), primary));
    return problems.length === 0 || problems.join("; ");
  });
}

/** Returns the reason why a voter is unhealthy, or an empty array if it is healthy. */
function voterProblems(name: string, replication: Told | undefined, primary: Told): string[] {
  if (!replication) return [`${name} has a vote but is not a member of this cluster`];
  if (!hasAllData(replication)) return [wordsOf(name, replication)];
  if (primaryHostIn(replication) !== primaryHostIn(primary)) return [`${name} does not follow the current primary`];
  if (replication.config?.version !== primary.config!.version)
    return [`${name} has a different replica set configuration`];
  const lag = lagOf(replication, primary);
  return lag > mostLag ? [`${name} is ${lag} s behind`] : [];
}

/** Returns a running router, to which cluster-wide commands can be sent. */
export async function routerOf(cluster: MongoDb): Promise<Guest> {
  const routers = names(cluster.spec).filter((name) => !hasVolume(name));
  for (const name of routers) {
    const guest = await cluster.guest(name);
    if ((await stateOf(guest, unitOf(name))) === "active") return guest;
  }
  throw new Error(`cannot find a running router among ${routers.join(", ")}. Run \`pulumi up\` again to start them`);
}

/** Throws if a member's server has exited. The error quotes the last error lines from its journal. */
export async function refuseFailed(guest: Guest): Promise<void> {
  const unit = unitOf(guest.name);
  if (!hasEnded(await stateOf(guest, unit))) return;
  const errorPattern = '"s":"[EF]"|^[A-Za-z ]*(Error|BadValue|Unrecognized)|not started';
  // An aborting server logs these lines after the real cause, and they do not name it.
  const noisePattern = "Writing fatal message|Fatal assertion|aborting after";
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 400 -u ${unit} | grep -E ${errorPattern} | grep -vE ${noisePattern} | tail -n 2 | cut -c -500 || true`,
  );
  throw new Error(
    `MongoDB on ${guest.name} has exited: ${log.trim() || "its journal shows no cause"}. Check \`sudo journalctl -u ${unit}\` on that member, fix the cause, and run \`pulumi up\` again`,
  );
}
