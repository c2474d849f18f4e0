import { stateOf } from "../../guest/unit";
import { fetchUpgrade } from "../../member/upgrade";
import type { Member } from "../../planning/spec";
import type { MongoDb } from "./configuration";
import { gate } from "./gates";
import { configure, type ActionHandler } from "./prepare";
import { hasVolume } from "./roles";
import { knock } from "./shell";
import { start, stop } from "./start";
import { softwareOf } from "./vendor";
import { stepDown } from "./votes";

/** Stops a member once its replica set is whole, and another is its primary. */
async function stopInTurn(cluster: MongoDb, member: Member): Promise<void> {
  if (hasVolume(member.name)) {
    await gate(cluster, member.name);
    await stepDown(cluster, member);
  }
  await stop(await cluster.guest(member.name));
}

/** Stops a member and starts it again: it then has its new settings, its new flavor or the newest release. */
export const restart: ActionHandler = async (cluster, member, step) => {
  if (step.argument === "silent") return restartIfSilent(cluster, member, step);
  const upgrade = await fetchUpgrade(cluster, member, softwareOf(cluster.spec.options, member.name));
  await stopInTurn(cluster, member);
  const failure = await upgrade();
  if (step.do === "resize") await cluster.resize!(member);
  await start(cluster, member, step);
  if (hasVolume(member.name)) await gate(cluster, member.name);
  if (failure) throw failure;
};

/** Restarts a server that still answers nobody, with the wanted settings. It waits for no other member. */
const restartIfSilent: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const isRunning = (await stateOf(guest, softwareOf(cluster.spec.options, member.name).unit)) === "active";
  if (isRunning && (await knock(guest)).ok === 1) return;
  await stop(guest);
  await configure(cluster, member, step);
  await start(cluster, member, step);
};

/** Gives a member's server another flavor, in the middle of a restart. One whose database is down is in nobody's way. */
export const resize: ActionHandler = async (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

/** Stops a member, and gives its server a new disk with its image. */
export const rebuild: ActionHandler = async (cluster, member, step) => {
  if (step.argument !== "idle") await stopInTurn(cluster, member);
  await cluster.rebuild!(member);
};
