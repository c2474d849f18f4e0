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

/** Restarts a member to apply pending settings or a package upgrade. */
export const restart: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  // An unresponsive server may respond intermittently. If it accepts the settings live, it needs no restart.
  const respondsAgain = step.argument === "silent" && (await viewOf(guest, cluster.authority)).said;
  if (respondsAgain && (await tookSettings(guest, configured(cluster, member, step)))) return;
  // The repair of an unresponsive server must not depend on a package repository, so its upgrade waits for a later
  // restart.
  const packages = ownPackages(cluster.spec.options);
  const upgrade = step.argument === "silent" ? undefined : await fetchUpgrade(cluster, member, packages);
  const before = await stopSafely({ cluster, guest, step }, "restart");
  const failure = await upgrade?.();
  if (step.do === "resize") await cluster.resize!(member);
  await startAndWaitForShard(cluster, await cluster.guest(member.name), before);
  if (failure) throw failure;
};

/**
 * Starts a server after a brief stop, and waits until its shard's replicas are in sync again, because until then none
 * could take over. `before` holds the members' views from before the stop.
 */
async function startAndWaitForShard(cluster: Redis, guest: Guest, before: Views): Promise<void> {
  const { server } = vendorOf(cluster.spec.options);
  // systemd reports the start only after the data are loaded. Do not block here, because the wait below tracks that
  // progress.
  await guest.run([letStart, sh`systemctl start --no-block ${server}`].join("\n"));
  await waitForAnswer(cluster, guest, idleSeconds);
  const { id, nodes } = answerOf(await viewsOf(cluster, [guest.name]), guest.name);
  const { of } = selfOf(nodes);
  if (of !== undefined) await waitUntilItHasAll(cluster, guest, of);
  else await waitForFollowers(cluster, guest, id, followersOf(id, before));
  await waitForAgreement(cluster, allMemberNames(cluster), guest);
}

/**
 * Resizes a member's server, stopping the database before and starting it after. A database that is down is left down.
 */
export const resize: ActionHandler = (cluster, member, step) =>
  step.argument === "idle" ? cluster.resize!(member) : restart(cluster, member, step);

/** Stops a member's database, if it is running, and rebuilds its server from the desired image. */
export const rebuild: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { server } = vendorOf(cluster.spec.options);
  const { version } = cluster.spec.options;
  const installed = majorOf(await versionOn(guest, server));
  const isMajorUpgrade = installed !== undefined && version !== undefined && installed !== version;
  if (isMajorUpgrade) await guarded(cluster, guest);
  if (step.argument !== "idle") await stopSafely({ cluster, guest, step }, "restart");
  // Record on the volume which version last opened the data, before a different version can open them.
  if (isMajorUpgrade) await guest.run(signed);
  await cluster.rebuild!(member);
};
