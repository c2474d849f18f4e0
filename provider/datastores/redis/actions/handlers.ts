import { mountDataVolume } from "../../../member/prepare";
import { bootstrap } from "./bootstrap";
import { hold } from "./hold";
import { join } from "./join";
import { leave } from "./leave";
import { rebuild, resize, restart } from "./maintenance";
import { moveSlots } from "../slots/move";
import type { Action } from "../plan";
import { configure, install, secure, type ActionHandler } from "./prepare";
import { promote } from "../failover/promote";
import { saveToDisk } from "../persistence/saving";
import { clean, start } from "./start";
import { verify } from "./verify";

/**
 * Moves slots and saves the target's data to disk. With `snapshots`, the source then takes a snapshot too. If it
 * restarted from an older one, it would regain keys that clients have since deleted, and the next plan would restore
 * them.
 */
const move: ActionHandler = async (cluster, member, step) => {
  await moveSlots(cluster, member, step);
  await saveToDisk(cluster, [step.to!], await cluster.guest(step.to!));
  if (cluster.spec.options.persistence === "snapshots")
    await saveToDisk(cluster, [member.name], await cluster.guest(member.name));
};

/** The handler of each action in a plan. */
export const handlers: Record<Action, ActionHandler> = {
  install,
  mount: mountDataVolume,
  configure,
  secure,
  clean,
  start,
  bootstrap,
  join,
  move,
  promote,
  leave,
  restart,
  resize,
  rebuild,
  hold,
  verify,
};
