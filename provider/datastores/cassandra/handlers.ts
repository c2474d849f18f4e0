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

/** Waits until all members form a healthy ring, then marks this member's volume as holding the ring's data. */
const verify: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await gate(cluster, names(cluster.spec), guest);
  const [{ hasHadData }] = await lookAtVolume(guest, cluster.spec.owner, member, ":");
  if (!hasHadData) {
    // The member finished joining after its run was interrupted. It may have been new or have replaced a lost member,
    // so run both the cleanup and the repair.
    await dropSurplus(guest);
    await compareRows(guest);
  }
  await markAsMember(cluster, member);
};

/** The handler for each action of a plan. */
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
