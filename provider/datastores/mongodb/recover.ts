import { Refused } from "../../errors";
import { hostAndPortOf, memberNameOfHost } from "./configuration";
import { waitForPrimary, summarizeReplicationStates, queryReplicationStates } from "./healthChecks";
import type { ActionHandler } from "./prepare";
import { isPrimaryOrSecondary, lastAppliedOptime, replicaSetMembersOf } from "./replication";
import { compareOptimes } from "./sets";
import { runCommand } from "./mongosh";

/**
 * Recovers a replica set that has lost its majority, by forcing a reconfiguration that makes `member` the only voter.
 *
 * All other members lose their votes, so that members with outdated data cannot elect a primary among themselves. Each
 * regains its vote when it rejoins.
 */
export const forceReplicaSetRecovery: ActionHandler = async (cluster, member) => {
  const replicationByMember = await queryReplicationStates(cluster, replicaSetMembersOf(cluster, member.name));
  const self = replicationByMember.get(member.name)!;
  const voters = (self.config?.members ?? [])
    .filter(({ votes }) => votes > 0)
    .map(({ host }) => memberNameOfHost(cluster, host));
  if (voters.join() !== member.name) {
    const availableVoters = [...replicationByMember].filter(
      ([name, replication]) => voters.includes(name) && isPrimaryOrSecondary(replication),
    );
    const hasPrimaryOrNewerMember = [...replicationByMember.values()].some(
      (replication) =>
        replication.state === "primary" || compareOptimes(lastAppliedOptime(replication), lastAppliedOptime(self)) > 0,
    );
    if (!isPrimaryOrSecondary(self) || availableVoters.length > voters.length / 2 || hasPrimaryOrNewerMember)
      throw new Refused(
        "cannot force a recovery, because either the replica set has regained its majority or the member in `recovery.from` lacks the newest data",
        summarizeReplicationStates(replicationByMember),
        "run `pulumi refresh` and `pulumi up` again to plan from the current state",
      );
    const { term: _, ...config } = self.config!;
    const members = config.members.map((entry) => {
      const votes = entry.host === hostAndPortOf(member) ? 1 : 0;
      return { ...entry, votes, priority: votes };
    });
    await runCommand(await cluster.guest(member.name), { replSetReconfig: { ...config, members }, force: true });
  }
  await waitForPrimary(cluster, member.name);
};
