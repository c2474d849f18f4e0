import { lookAtVolume } from "../../guest/volume";
import { setAside } from "../../member/data";
import { mount } from "../../member/prepare";
import { names } from "../../planning/spec";
import { secure } from "./accounts";
import { dataPath } from "./configuration";
import { gate } from "./gates";
import { join } from "./join";
import { hold, leave } from "./leave";
import { surplusFile } from "./observe";
import type { Action } from "./plan";
import { configure, install, type ActionHandler } from "./prepare";
import { rebuild, resize, restart } from "./restart";
import { bootstrap, markAsMember, start } from "./start";
import { compareRows, dropSurplus, remove, repair, tidy, upgrade } from "./upkeep";

/** Waits until all members are one ring, and marks them so. */
const verify: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await gate(cluster, names(cluster.spec), guest);
  const [{ hasHadData }] = await lookAtVolume(guest, cluster.spec.owner, member, ":");
  if (!hasHadData) {
    // It joined while no run was there to end the join. Nothing tells whether it was new or lost.
    await dropSurplus(guest);
    await compareRows(guest);
  }
  await markAsMember(cluster, member);
};

/** What is done on a member, by the word that the plan has for it. */
export const handlers: Record<Action, ActionHandler> = {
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
