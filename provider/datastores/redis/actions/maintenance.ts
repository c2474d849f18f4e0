import { letStart, signed } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { majorOf, versionOn } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { tookSettings } from "../../../guest/silent";
import { allMemberNames } from "../../../member/runContext";
import { fetchUpgrade } from "../../../member/upgrade";
import { waitForAgreement } from "../cluster/agreement";
import { answerOf, idleSeconds, viewsOf, waitForAnswer, type Views } from "../cluster/answering";
import { viewOf, type Redis } from "../cluster/client";
import { vendorOf } from "../settings/configuration";
import { waitForFollowers, waitUntilItHasAll } from "../failover/following";
import { selfOf } from "../cluster/nodes";
import { configured, guarded, ownPackages, type ActionHandler } from "./prepare";
import { followersOf } from "./refusals";
import { stopSafely } from "../failover/succession";

/** Starts a member anew, for the settings that wait for that, or the newest release. */
export const restart: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  // On the edge of what silences it, one answers now and then: what it then takes live needs no restart.
  const answersAgain = step.argument === "silent" && (await viewOf(guest, cluster.authority)).said;
  if (answersAgain && (await tookSettings(guest, configured(cluster, member, step)))) return;
  // What mends a silent server waits for no package source: its upgrade comes with another restart.
  const own = ownPackages(cluster.spec.options);
  const upgrade = step.argument === "silent" ? undefined : await fetchUpgrade(cluster, member, own);
  const before = await stopSafely({ cluster, guest, step }, "restart");
  const failure = await upgrade?.();
  if (step.do === "resize") await cluster.resize!(member);
  await startAgain(cluster, await cluster.guest(member.name), before);
  if (failure) throw failure;
};

/**
 * Starts a server that was stopped for a moment, and waits until its shard is as it was: until it follows again, or
 * those that did follow it, there is nobody who could take over. `before`: what the members said before it stopped.
 */
async function startAgain(cluster: Redis, guest: Guest, before: Views): Promise<void> {
  const { server } = vendorOf(cluster.spec.options);
  // It has started, says systemd, once it has read its data, which is waited for below.
  await guest.run([letStart, sh`systemctl start --no-block ${server}`].join("\n"));
  await waitForAnswer(cluster, guest, idleSeconds);
  const { id, nodes } = answerOf(await viewsOf(cluster, [guest.name]), guest.name);
  const { of } = selfOf(nodes);
  if (of !== undefined) await waitUntilItHasAll(cluster, guest, of);
  else await waitForFollowers(cluster, guest, id, followersOf(id, before));
  await waitForAgreement(cluster, allMemberNames(cluster), guest);
}

/** Restarts a member, whose server gets its flavor in between. A database that does not run needs no restart. */
export const resize: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

/** Stops a member, for its server to get a new disk with its image. A database that does not run needs no stop. */
export const rebuild: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { server } = vendorOf(cluster.spec.options);
  const { version } = cluster.spec.options;
  const installed = majorOf(await versionOn(guest, server));
  const hops = installed !== undefined && version !== undefined && installed !== version;
  if (hops) await guarded(cluster, guest);
  if (step.argument !== "idle") await stopSafely({ cluster, guest, step }, "restart");
  // The version that opened the data last lies with them before another can.
  if (hops) await guest.run(signed);
  await cluster.rebuild!(member);
};
