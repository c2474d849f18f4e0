import { Refused } from "../../errors";
import { hostOf, nameOf } from "./configuration";
import { primaryOf, summarizeReplication, toldByAll } from "./gates";
import type { ActionHandler } from "./prepare";
import { hasAllData, optimeIn, setOf } from "./replication";
import { compareOptimes } from "./sets";
import { tell } from "./shell";

/**
 * Forces a reconfiguration that makes a member the only voter of its replica set. The other members regain their votes
 * as they rejoin. If they kept their votes, two outdated members could elect one of themselves.
 */
export const recover: ActionHandler = async (cluster, member) => {
  const replicationByMember = await toldByAll(cluster, setOf(cluster, member.name));
  const self = replicationByMember.get(member.name)!;
  const voters = (self.config?.members ?? []).filter(({ votes }) => votes > 0).map(({ host }) => nameOf(cluster, host));
  if (voters.join() !== member.name) {
    const availableVoters = [...replicationByMember].filter(
      ([name, replication]) => voters.includes(name) && hasAllData(replication),
    );
    const hasPrimaryOrNewerMember = [...replicationByMember.values()].some(
      (replication) => replication.state === "primary" || compareOptimes(optimeIn(replication), optimeIn(self)) > 0,
    );
    if (!hasAllData(self) || availableVoters.length > voters.length / 2 || hasPrimaryOrNewerMember)
      throw new Refused(
        "cannot force a recovery unless the replica set has lost its majority and the chosen member has the newest data",
        summarizeReplication(replicationByMember),
        "run `pulumi refresh` and `pulumi up` again to plan from the current state",
      );
    const { term: _, ...config } = self.config!;
    const members = config.members.map((entry) => {
      const votes = entry.host === hostOf(member) ? 1 : 0;
      return { ...entry, votes, priority: votes };
    });
    await tell(await cluster.guest(member.name), { replSetReconfig: { ...config, members }, force: true });
  }
  await primaryOf(cluster, member.name);
};
