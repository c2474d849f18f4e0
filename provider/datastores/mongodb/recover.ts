import { Refused } from "../../errors";
import { hostOf, nameOf } from "./configuration";
import { primaryOf, toldByAll, wordsOf } from "./gates";
import type { ActionHandler } from "./prepare";
import { hasAllData, optimeIn, setOf } from "./replication";
import { compareOptimes } from "./sets";
import { tell } from "./shell";

/**
 * Makes a member the only voter of its replica set, by force. The others get their votes back as they join: with them
 * now, two that are behind could elect one of themselves.
 */
export const recover: ActionHandler = async (cluster, member) => {
  const all = await toldByAll(cluster, setOf(cluster, member.name));
  const self = all.get(member.name)!;
  const voters = (self.config?.members ?? []).filter(({ votes }) => votes > 0).map(({ host }) => nameOf(cluster, host));
  if (voters.join() !== member.name) {
    const there = [...all].filter(([name, told]) => voters.includes(name) && hasAllData(told));
    const isOvertaken = [...all.values()].some(
      (told) => told.state === "primary" || compareOptimes(optimeIn(told), optimeIn(self)) > 0,
    );
    if (!hasAllData(self) || there.length > voters.length / 2 || isOvertaken)
      throw new Refused(
        "a replica set is forced only without most of its votes, and by the member with its newest data",
        [...all].map(([name, told]) => wordsOf(name, told)).join("; "),
        "run `pulumi refresh` and `pulumi up` again: it plans from what it then sees",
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
