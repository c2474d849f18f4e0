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
 * Migrates slots to another member, and waits until that member has saved the keys to disk.
 *
 * In the `snapshots` persistence mode, the source then takes a snapshot too. Its older snapshot still contains the
 * migrated keys. After a restart from that snapshot, the next plan would bring back keys that clients have deleted.
 */
const move: ActionHandler = async (cluster, member, step) => {
  await moveSlots(cluster, member, step);
  await saveToDisk(cluster, [step.to!], await cluster.guest(step.to!));
  if (cluster.spec.options.persistence === "snapshots")
    await saveToDisk(cluster, [member.name], await cluster.guest(member.name));
};

/** The function that performs each kind of plan step on a member, by action name. */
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
