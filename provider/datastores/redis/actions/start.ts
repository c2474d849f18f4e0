import { dirname } from "node:path/posix";
import { letStart } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { sh, startedAtBoots } from "../../../guest/shell";
import { lookAtVolume, mark, mountPoint, release } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { once } from "../../../member/turns";
import { refuseOtherThanOthers } from "../../../member/versions";
import { waitForAgreement } from "../cluster/agreement";
import { gateSeconds, idleSeconds, waitForAnswer } from "../cluster/answering";
import { isEstranged, viewOf, type Redis } from "../cluster/client";
import { dataPath, nodesFile, vendorOf } from "../settings/configuration";
import type { ActionHandler } from "./prepare";

/**
 * Has a member begin anew, under another identity: its keys are gone, or others have them. What is left of the old one
 * goes aside before the mark is written: marked first, a cut would have it start as who it was.
 */
export const clean: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const aside = `${dataPath}.emptied-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;
  await guest.run(sh`[ ! -e ${dataPath} ] || mv -T ${dataPath} ${aside}
sync -f ${mountPoint}`);
  await mark(guest, cluster.spec.owner, member, { hasHadData: false, left: false });
};

/**
 * Starts a server, with the identity that lies with its data, or as a new one. A replica of a cluster that was stopped
 * starts once the primaries agree, for it follows one of them.
 */
export const start: ActionHandler = async (cluster, member, step) => {
  const { owner, options } = cluster.spec;
  const guest = await cluster.guest(member.name);
  await refuseOtherThanOthers(cluster, member, { name: vendorOf(options).server });
  if (step.argument === "replicas")
    await once(step, "do they agree", () => waitForAgreement(cluster, allMemberNames(cluster), guest));
  await release(guest, owner, member);
  const [{ hasHadData, left }] = await lookAtVolume(guest, owner, member, ":");
  // It left with its keys, which others have: it comes back as a new one.
  if (left) await clean(cluster, member, { do: "clean", on: [member.name] });
  // A run that was cut has started it, for a cluster that was nobody's yet. It never had data, so it may stop unasked.
  const isStranger = !hasHadData && (await hasOtherUsers(cluster, guest));
  await guest.run(startCommands(cluster, isStranger ? "restart" : "start"));
  await waitForAnswer(cluster, guest, hasHadData ? idleSeconds : gateSeconds);
};

/** Whether a server runs with other users than this run's. */
const hasOtherUsers = async (cluster: Redis, guest: Guest): Promise<boolean> =>
  isEstranged((await viewOf(guest, cluster.authority)).why);

/** Commands that start a server, now and at each boot, with its table of nodes written through to the disk. */
function startCommands({ spec }: Redis, act: "start" | "restart"): string {
  const { server, user } = vendorOf(spec.options);
  const writtenThrough = dirname(`${dataPath}/${nodesFile}`);
  return [
    letStart,
    sh`[ -d ${dataPath} ] || install -d -o ${user} -g ${user} -m 700 ${dataPath}`,
    sh`[ -d ${writtenThrough} ] || install -d -o ${user} -g ${user} -m 700 ${writtenThrough}`,
    sh`xfs_io -c "chattr +s" ${writtenThrough}`,
    startedAtBoots(server),
    sh`systemctl reset-failed ${server} 2>/dev/null || true`,
    sh`systemctl ${act} --no-block ${server}`,
  ].join("\n");
}
