import { datastoreByName } from "../provider/datastores";
import type { Outputs } from "../provider/document/inputs";
import { Refused } from "../provider/errors";
import { forbidUnverifiedStartScript } from "../provider/guest/guard";
import { dataVersionFileName, mountPoint, observeDataVolume } from "../provider/guest/volume";
import { moveOldDataAside } from "../provider/member/dataDirectory";
import { withMemberLease } from "./memberLease";
import { findClusterOfMember, membersIncludingRemovals } from "./stack";

/**
 * Renames the data directory of a stopped member. The next run treats the member like one that has lost its volume,
 * with all the checks that apply to such a member. Returns the message for the user.
 */
export function setDataAside(clusters: Outputs[], name: string, log: (line: string) => void): Promise<string> {
  const state = findClusterOfMember(clusters, name);
  const datastore = datastoreByName(state.datastore);
  const member = membersIncludingRemovals(state).find((each) => each.name === name)!;
  const rule = "cannot set the data of a member aside";
  return withMemberLease(clusters, name, log, async ({ cluster }, guest) => {
    if (member.volume === "") throw new Refused(rule, `${name} has no volume`, "name a member that stores data");
    const [{ disk, mounted }] = await observeDataVolume(guest, state.owner, member, ":");
    if (disk !== "ours" || !mounted)
      throw new Refused(
        `${rule} unless its own volume is mounted`,
        `the volume of ${name} is ${disk === "ours" ? "not mounted" : disk}`,
        "run `pulumi refresh` and `pulumi up`, and follow their advice",
      );
    if ((await datastore.observe({ ...cluster, passive: true }, member)).is !== "down")
      throw new Refused(
        `${rule} while its database is running`,
        `the database on ${name} is running or starting`,
        `if you are sure, stop it there with \`sudo systemctl stop ${datastore.requirements(cluster.spec.options, name).unit}\``,
      );
    const { dataDirectory } = datastore.cli;
    await guest.run(forbidUnverifiedStartScript);
    await moveOldDataAside(cluster, member, dataDirectory, [`${mountPoint}/${dataVersionFileName}`]);
    return `${name} has no data now. Any that it had are kept in ${dataDirectory}.left-* until you delete them.\nRun \`pulumi refresh\` and \`pulumi up\` next.`;
  });
}
