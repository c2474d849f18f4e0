import { waitUntil } from "../../waiting";
import type { Member } from "../../planning/spec";
import { hostAndPortOf, type MongoDbContext } from "./configuration";
import { healthCheckTimeoutSeconds, waitForPrimary } from "./healthChecks";
import {
  queryReplicationInfo,
  type ReplicaSetConfig,
  type ReplSetConfigReply,
  type ReplicaSetConfigMember,
} from "./replication";
import { memberGroupNameOf } from "./roles";
import { runReadCommands, runCommandAllowingFailure, requireCommandSuccess, type CommandReply } from "./mongosh";

/** A member's voting status in its replica set configuration. `none` means that it is not in the configuration. */
export type VotingStatus = "none" | "without a vote" | "with a vote";

export function votingStatusOf({ members }: ReplicaSetConfig, member: Member): VotingStatus {
  const entry = members.find(({ host }) => host === hostAndPortOf(member));
  if (!entry) return "none";
  return entry.votes > 0 ? "with a vote" : "without a vote";
}

/** Returns the next version of a replica set configuration, in which only this member's voting status has changed. */
function withVotingStatus(
  { term: _, ...config }: ReplicaSetConfig,
  member: Member,
  desired: VotingStatus,
): ReplicaSetConfig {
  const host = hostAndPortOf(member);
  const others = config.members.filter((entry) => entry.host !== host);
  const votes = desired === "with a vote" ? 1 : 0;
  const memberEntry: ReplicaSetConfigMember = {
    _id: Math.max(...config.members.map(({ _id }) => _id)) + 1,
    ...config.members.find((entry) => entry.host === host),
    ...{ host, votes, priority: votes },
  };
  return {
    ...config,
    version: config.version + 1,
    members: desired === "none" ? others : [...others, memberEntry],
  };
}

/** The error codes with which a server temporarily rejects a reconfiguration. */
const transientErrorCodes = [
  "NotWritablePrimary",
  "InterruptedDueToReplStateChange",
  "ConfigurationInProgress",
  "CurrentConfigNotCommittedYet",
  "MaxTimeMSExpired",
];

/**
 * Reconfigures a replica set so that a member has a vote, has no vote, or is removed. Never uses `force`.
 *
 * Waits until the new configuration is committed, which means that a majority of the voters has it and all earlier
 * acknowledged writes. If `member` is unreachable, pass a reachable member of the same set as `viaMember`.
 */
export async function setVotingStatus(
  cluster: MongoDbContext,
  member: Member,
  desired: VotingStatus,
  viaMember = member.name,
): Promise<void> {
  const { log } = await cluster.guest(viaMember);
  const change = desired === "none" ? `remove ${member.name}` : `include ${member.name} ${desired}`;
  const goal = `${memberGroupNameOf(viaMember)} to ${change}`;
  await waitUntil(goal, { seconds: healthCheckTimeoutSeconds, every: 1000, log }, async () => {
    const { guest, config } = await waitForPrimary(cluster, viaMember);
    if (votingStatusOf(config, member) !== desired) {
      const command = { replSetReconfig: withVotingStatus(config, member, desired), maxTimeMS: 60_000 };
      const reply = await runCommandAllowingFailure(guest, command);
      if (transientErrorCodes.includes(reply.codeName ?? "")) return reply.errmsg!;
      requireCommandSuccess(guest, command, reply);
    }
    const [current] = await runReadCommands<[ReplSetConfigReply]>(guest, {
      replSetGetConfig: 1,
      commitmentStatus: true,
    });
    return (
      (current.commitmentStatus === true && votingStatusOf(current.config!, member) === desired) ||
      "the new configuration is not committed yet"
    );
  });
}

/** Makes a member step down if it is the primary and not the only voter. The step-down is never forced. */
export async function stepDown(cluster: MongoDbContext, { name }: Member): Promise<void> {
  const guest = await cluster.guest(name);
  await waitUntil(
    `another member to take over as primary from ${name}`,
    { seconds: healthCheckTimeoutSeconds, log: guest.log },
    async () => {
      const { state, status, config } = await queryReplicationInfo(guest);
      if (state === undefined) return status.errmsg!;
      if (state !== "primary" || config?.members.filter(({ votes }) => votes > 0).length === 1) return true;
      const { errmsg } = await runCommandAllowingFailure<CommandReply>(guest, {
        replSetStepDown: 120,
        secondaryCatchUpPeriodSecs: 10,
      });
      return errmsg ?? "it has stepped down";
    },
  );
  await waitForPrimary(cluster, name);
}
