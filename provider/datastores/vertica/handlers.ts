import { once } from "../../member/runContext";
import { setAside } from "../../member/data";
import { mount } from "../../member/prepare";
import { enrol } from "./enrol";
import { gate } from "./gates";
import { forgetHosts } from "./hosts";
import { bootstrap, drain, join, leave, markAsMembers, protect, rebalance } from "./nodes";
import { tune } from "./parameters";
import { dataPath } from "./places";
import type { Action } from "./plan";
import { configure, fetch, install, makeRoom, type ActionHandler } from "./prepare";
import { secure } from "./secure";
import { hold, rebuild, recover, resize, restart, start, wait } from "./start";

const clean: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await forgetHosts(guest);
  await setAside(cluster, member, dataPath);
  await makeRoom(guest);
};

const verify: ActionHandler = once(async (cluster, members) => {
  await gate(cluster);
  await markAsMembers(cluster, members);
});

/** The handler of each plan step, keyed by the step's name. */
export const handlers: Record<Action, ActionHandler> = {
  wait,
  fetch,
  install,
  mount,
  configure,
  clean,
  enrol,
  bootstrap,
  start,
  recover,
  tune,
  join,
  rebalance,
  protect,
  secure,
  restart,
  resize,
  rebuild,
  drain,
  leave,
  hold,
  verify,
};
