import { lookAtVolume } from "../../guest/volume";
import { setAside } from "../../member/data";
import { mount } from "../../member/prepare";
import { names } from "../../planning/topology";
import { secure } from "./accounts";
import { dataPath } from "./configuration";
import { gate } from "./gates";
import { join } from "./join";
import { hold, leave } from "./leave";
import { surplusFile } from "./observe";
import type { Do } from "./plan";
import { configure, install, type Step } from "./prepare";
import { rebuild, resize, restart } from "./restart";
import { bootstrap, markAsMember, start } from "./start";
import { compareRows, dropSurplus, remove, repair, tidy, upgrade } from "./upkeep";

/** Waits until all members are one ring, and marks them so. */
const verify: Step = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await gate(cluster, names(cluster.want), guest);
  const [{ hasHadData }] = await lookAtVolume(guest, cluster.want.owner, member, ":");
  if (!hasHadData) {
    // It joined while no run was there to end the join. Nothing tells whether it was new or lost.
    await dropSurplus(guest);
    await compareRows(guest);
  }
  await markAsMember(cluster, member);
};

/** What is done on a member, by the word that the plan has for it. */
export const steps: Record<Do, Step> = {
  install,
  mount,
  configure,
  bootstrap,
  secure,
  start,
  clean: (cluster, member) => setAside(cluster, member, dataPath, [surplusFile]),
  repair,
  join,
  remove,
  tidy,
  restart,
  resize,
  rebuild,
  leave,
  hold,
  upgrade,
  verify,
};
