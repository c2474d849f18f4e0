import { allMemberNames } from "../../member/runContext";
import { fetchUpgrade } from "../../member/upgrade";
import { configure, own, type ActionHandler } from "./prepare";
import { gate, listening, serving } from "./gates";
import { start, stop } from "./start";

/**
 * Stops a member and starts it again, once all others are up: it then has its new settings, its new flavor or the newest
 * release.
 */
export const restart: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const isSilent = step.argument === "silent";
  const open = await (isSilent ? listening(cluster) : serving(cluster));
  if (isSilent && open.includes(member.name)) return;
  const others = open.filter((name) => name !== member.name);
  if (!isSilent) await gate(cluster, [...others, member.name], guest, { idle: true });
  // What mends a silent server waits for no package source: its upgrade comes with another restart.
  const upgrade = isSilent ? undefined : await fetchUpgrade(cluster, member, own);
  await stop(guest);
  if (isSilent) await configure(cluster, member, step);
  const failure = await upgrade?.();
  if (step.do === "resize") await cluster.resize!(member);
  await start(cluster, member, step);
  const except = allMemberNames(cluster).filter((name) => ![...others, member.name].includes(name));
  await gate(cluster, [...others, member.name], await cluster.guest(member.name), { except });
  if (failure) throw failure;
};

/** Gives a member's server another flavor, in the middle of a restart. One whose database is down is in nobody's way. */
export const resize: ActionHandler = async (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

/** Stops a member, and gives its server a new disk with its image. */
export const rebuild: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  if (step.argument !== "idle") {
    await gate(cluster, await serving(cluster), guest, { idle: true });
    await stop(guest);
  }
  await cluster.rebuild!(member);
};
