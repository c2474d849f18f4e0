import { sh } from "../../guest/shell";
import { mark } from "../../guest/volume";
import { hostOf } from "./configuration";
import { gate, primaryOf, routerOf } from "./gates";
import type { ActionHandler } from "./prepare";
import { groupOf, hasVolume } from "./roles";
import { shardsOn } from "./sharding";
import { stop } from "./start";
import { unitOf } from "./vendor";
import { seat, stepDown } from "./votes";

/**
 * Removes a member from its replica set, then stops and disables its server. When a whole shard is removed, its replica
 * set configuration is left unchanged.
 */
export const leave: ActionHandler = async (cluster, member, { argument }) => {
  const guest = await cluster.guest(member.name);
  if (argument === "shard") {
    const shard = groupOf(member.name);
    if (shard in (await shardsOn(await routerOf(cluster))))
      throw new Error(
        `cannot stop ${member.name}, because shard ${shard} is still part of the cluster. Run \`pulumi up\` again to drain the shard`,
      );
  } else if (hasVolume(member.name)) {
    await gate(cluster, member.name);
    await stepDown(cluster, member);
    await seat(cluster, member, "none");
  }
  if (hasVolume(member.name)) await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
  await guest.run(sh`systemctl disable --quiet ${unitOf(member.name)}`);
  await stop(guest);
};

/** Removes a permanently lost member from its replica set's configuration. */
export const remove: ActionHandler = async (cluster, { name }, { argument }) => {
  const lostMember = cluster.leaving.find((member) => member.name === argument)!;
  const { guest, told: replication } = await primaryOf(cluster, name);
  if (replication.status.members!.some((each) => each.name === hostOf(lostMember) && each.health === 1))
    throw new Error(
      `cannot remove ${argument} as a lost member, because the primary ${guest.name} can still reach it. Run \`pulumi up\` again`,
    );
  await seat(cluster, lostMember, "none", name);
};
