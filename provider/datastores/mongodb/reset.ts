import { Refused } from "../../errors";
import { forbidUnverifiedStartScript } from "../../guest/guard";
import { measureDiskUsage, moveOldDataAside } from "../../member/dataDirectory";
import { dataDirectoryPath } from "./configuration";
import { waitForPrimary } from "./healthChecks";
import { formatGib } from "./placement";
import type { ActionHandler } from "./prepare";
import { isTooStale, queryReplicationInfo } from "./replication";
import { stopServer } from "./start";
import { setVotingStatus } from "./votes";

/**
 * Empties a member that has fallen off the oplog, so that it can sync all data again. The old data are kept on its
 * volume. Does nothing if the member has found a sync source after all.
 */
export const resetStaleMember: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  if (!isTooStale(await queryReplicationInfo(guest))) return;
  const { guest: primary } = await waitForPrimary(cluster, member.name);
  const { held } = await measureDiskUsage(primary, dataDirectoryPath, ["journal", "diagnostic.data"]);
  const { free } = await measureDiskUsage(guest, dataDirectoryPath);
  if (free < held)
    throw new Refused(
      "cannot resync a member whose volume has no room for a new copy beside its old data",
      `${member.name} has fallen off the oplog and has ${formatGib(free)} free; ${primary.name} has ${formatGib(held)} of data`,
      `increase \`volume.size\`. Or stop mongod on ${member.name}, run \`npx pulumi-openstack-datastores set-aside ${member.name}\`, and copy the directory that it names to another disk to make room. Then run \`pulumi up\` again`,
    );
  await setVotingStatus(cluster, member, "without a vote");
  await stopServer(guest);
  await guest.run(forbidUnverifiedStartScript);
  await moveOldDataAside(cluster, member, dataDirectoryPath);
};
