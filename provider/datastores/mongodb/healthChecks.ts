import { isConnectionLost, errorMessage } from "../../errors";
import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { isUnitConfirmedStopped, readLastJournalLines, readUnitState } from "../../guest/unit";
import { memberNamesOf } from "../../planning/spec";
import { summarizeMembers } from "../../member/status";
import { memberNameOfHost, type MongoDbContext } from "./configuration";
import {
  isPrimaryOrSecondary,
  isTooStale,
  secondsBehindPrimary,
  maxLagSeconds,
  lastAppliedOptime,
  reportedPrimaryHost,
  replicaSetMembersOf,
  queryReplicationInfo,
  type ReplicaSetConfig,
  type ReplicationInfo,
} from "./replication";
import { memberGroupNameOf, memberHasDataVolume } from "./roles";
import { systemdUnitOf } from "./vendor";

/** The timeout for waits that involve no data transfer, such as waiting for an election. */
export const healthCheckTimeoutSeconds = 300;
/** The time without progress after which a long operation, such as an initial sync, times out. */
export const noProgressTimeoutSeconds = 1800;

/** Queries the replication state of these members in parallel. An unreachable member gets an undefined `state`. */
export async function queryReplicationStates(
  cluster: MongoDbContext,
  members: string[],
): Promise<Map<string, ReplicationInfo>> {
  const query = async (name: string): Promise<ReplicationInfo> => {
    try {
      const guest = await cluster.guest(name);
      const unit = await readUnitState(guest, systemdUnitOf(name));
      return unit === "active"
        ? await queryReplicationInfo(guest)
        : { status: { ok: 0, errmsg: `MongoDB is ${unit}` } };
    } catch (error) {
      return { status: { ok: 0, errmsg: errorMessage(error) }, ...(isConnectionLost(error) && { isCutOff: true }) };
    }
  };
  return new Map(await Promise.all(members.map(async (name) => [name, await query(name)] as const)));
}

/** The primary of a replica set, and the set's configuration. */
export interface ReplicaSetPrimary {
  guest: Guest;
  config: ReplicaSetConfig;
  replication: ReplicationInfo;
}

/**
 * Finds the current primary in the members' replies. If two members claim to be primary, the one with the higher
 * election term is the current one.
 */
const findCurrentPrimary = (replicationByMember: Map<string, ReplicationInfo>): [string, ReplicationInfo] | undefined =>
  [...replicationByMember]
    .filter(([, { state, config }]) => state === "primary" && config)
    .sort(([, a], [, b]) => lastAppliedOptime(b)![0] - lastAppliedOptime(a)![0])[0];

/** Waits until a member's replica set has a primary, and returns that primary. */
export async function waitForPrimary(cluster: MongoDbContext, member: string): Promise<ReplicaSetPrimary> {
  const { log } = await cluster.guest(member);
  let found: [string, ReplicationInfo] | undefined;
  await waitUntil(
    `${memberGroupNameOf(member)} to have a primary`,
    { seconds: healthCheckTimeoutSeconds, every: 2000, log },
    async () => {
      const replicationByMember = await queryReplicationStates(cluster, replicaSetMembersOf(cluster, member));
      found = findCurrentPrimary(replicationByMember);
      return found !== undefined || summarizeReplicationStates(replicationByMember);
    },
  );
  const [name, replication] = found!;
  return { guest: await cluster.guest(name), config: replication.config!, replication };
}

/** Describes one member's replication state for a message. */
export const describeReplicationState = (name: string, replication: ReplicationInfo): string =>
  `${name} is ${statePhrase(replication)}`;

/** Describes the replication states of several members for a message, grouping the members with the same state. */
export const summarizeReplicationStates = (replicationByMember: Map<string, ReplicationInfo>): string =>
  summarizeMembers([...replicationByMember], statePhrase);

const statePhrase = ({ state, status }: ReplicationInfo): string => state ?? `not responding (${status.errmsg})`;

/**
 * Waits until a member's replica set is healthy in two consecutive checks. In a healthy set, every voting member:
 *
 * - has a full copy of the data,
 * - follows the same primary with little lag, and
 * - has the same version of the replica set configuration.
 */
export async function waitForHealthyReplicaSet(cluster: MongoDbContext, member: string): Promise<void> {
  const { log } = await cluster.guest(member);
  const members = replicaSetMembersOf(cluster, member);
  const waitOptions = { seconds: healthCheckTimeoutSeconds, steady: 2, every: 1000, log };
  await waitUntil(`${memberGroupNameOf(member)} to be a healthy replica set`, waitOptions, async () => {
    const replicationByMember = await queryReplicationStates(cluster, members);
    const primary = [...replicationByMember.values()].find(({ state, config }) => state === "primary" && config);
    if (!primary) return `no primary: ${summarizeReplicationStates(replicationByMember)}`;
    const voters = primary
      .config!.members.filter(({ votes }) => votes > 0)
      .map(({ host }) => memberNameOfHost(cluster, host));
    const disconnected = voters
      .map((name) => replicationByMember.get(name))
      .find((replication) => replication?.isCutOff);
    if (disconnected)
      throw new Error(
        `cannot check the health of ${memberGroupNameOf(member)}, because the SSH connection to a member dropped: ${disconnected.status.errmsg}. Run \`pulumi up\` again`,
      );
    for (const name of voters) throwIfTooStale(name, replicationByMember.get(name));
    const problems = voters.flatMap((name) => voterProblems(name, replicationByMember.get(name), primary));
    return problems.length === 0 || problems.join("; ");
  });
}

/** Throws if a member has fallen off the oplog, because no wait for it would end. */
export function throwIfTooStale(name: string, replication: ReplicationInfo | undefined): void {
  if (replication && isTooStale(replication))
    throw new Error(`${name} has fallen off the oplog and cannot catch up. Run \`pulumi up\` again to resync it`);
}

/** Returns the reason why a voter is unhealthy, or an empty array if it is healthy. */
function voterProblems(name: string, replication: ReplicationInfo | undefined, primary: ReplicationInfo): string[] {
  if (!replication) return [`${name} has a vote but is not a member of this cluster`];
  if (!isPrimaryOrSecondary(replication)) return [describeReplicationState(name, replication)];
  if (reportedPrimaryHost(replication) !== reportedPrimaryHost(primary))
    return [`${name} does not follow the current primary`];
  if (replication.config?.version !== primary.config!.version)
    return [`${name} has a different replica set configuration`];
  const lag = secondsBehindPrimary(replication, primary);
  return lag > maxLagSeconds ? [`${name} is ${lag} s behind`] : [];
}

/** Returns a running router, to which cluster-wide commands can be sent. */
export async function findRunningRouter(cluster: MongoDbContext): Promise<Guest> {
  const routers = memberNamesOf(cluster.spec).filter((name) => !memberHasDataVolume(name));
  for (const name of routers) {
    const guest = await cluster.guest(name);
    if ((await readUnitState(guest, systemdUnitOf(name))) === "active") return guest;
  }
  throw new Error(`cannot find a running router among ${routers.join(", ")}. Run \`pulumi up\` again to start them`);
}

/** Throws if a member's mongod or mongos has exited. The error quotes the last errors from the systemd journal. */
export async function throwIfServerExited(guest: Guest): Promise<void> {
  const unit = systemdUnitOf(guest.name);
  if (!isUnitConfirmedStopped(await readUnitState(guest, unit))) return;
  const errorPattern = '"s":"[EF]"|^[A-Za-z ]*(Error|BadValue|Unrecognized)|not started';
  // An aborting server logs these lines after the real cause, and they do not name it.
  const noisePattern = "Writing fatal message|Fatal assertion|aborting after";
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 400 -u ${unit} | grep -E ${errorPattern} | grep -vE ${noisePattern} | tail -n 2 | cut -c -500 || true`,
  );
  throw new Error(
    `MongoDB on ${guest.name} has exited: ${log.trim() || (await readLastJournalLines(guest, unit))}. Check \`sudo journalctl -u ${unit}\` on that member, fix the cause, and run \`pulumi up\` again`,
  );
}
