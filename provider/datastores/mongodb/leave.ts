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

/** Takes a member out of its replica set, and stops it for good. A shard that goes as a whole keeps its members. */
export const leave: ActionHandler = async (cluster, member, { argument: what }) => {
  const guest = await cluster.guest(member.name);
  if (what === "shard") {
    const shard = groupOf(member.name);
    if (shard in (await shardsOn(await routerOf(cluster))))
      throw new Error(`the cluster still has the shard ${shard}: run \`pulumi up\` again, which moves its data`);
  } else if (hasVolume(member.name)) {
    await gate(cluster, member.name);
    await stepDown(cluster, member);
    await seat(cluster, member, "none");
  }
  if (hasVolume(member.name)) await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
  await guest.run(sh`systemctl disable --quiet ${unitOf(member.name)}`);
  await stop(guest);
};

/** Takes a member that is gone for good out of its replica set. */
export const remove: ActionHandler = async (cluster, { name }, { argument: what }) => {
  const gone = cluster.leaving.find((member) => member.name === what)!;
  const { guest, told } = await primaryOf(cluster, name);
  if (told.status.members!.some((each) => each.name === hostOf(gone) && each.health === 1))
    throw new Error(`${what} answers ${guest.name}: only a member that is down is taken out. Run \`pulumi up\` again`);
  await seat(cluster, gone, "none", name);
};
