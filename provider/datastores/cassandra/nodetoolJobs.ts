import { waitUntil } from "../../waiting";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { readUnitState } from "../../guest/unit";
import { allMemberNames } from "../../member/runContext";
import { recordUpgradedSstableVersion } from "./sstableVersion";
import { waitForHealthyRing, findServingMembers } from "./gates";
import { cleanupNeededFlagFile } from "./observe";
import type { ActionHandler } from "./prepare";
import { createProgressMeter } from "./progress";
import { stallTimeoutSeconds } from "./streams";

const jobUnit = "datastores-upkeep.service";

/**
 * Waits until no `nodetool` job is running on a member, including one left by an interrupted run. `workers` are the
 * members that do the job's work. The job's output counts as progress too: a repair prints a line for each range.
 */
function waitForJob(guest: Guest, task: string, workers = [guest]): Promise<void> {
  const measureWork = createProgressMeter(...workers);
  const progress = async () => ({
    ...(await measureWork()),
    "ranges repaired": Number(
      await guest.probe(
        sh`journalctl -q -o cat _SYSTEMD_INVOCATION_ID="$(systemctl show -P InvocationID ${jobUnit})" | grep -c 'Repair session .* finished' || true`,
      ),
    ),
  });
  return waitUntil(
    `${guest.name} to ${task}`,
    { seconds: stallTimeoutSeconds, every: 2000, log: guest.log, progress },
    async () =>
      ["active", "activating"].includes(await readUnitState(guest, jobUnit)) ? "the job is still running" : true,
  );
}

/**
 * Runs a `nodetool` command that may take hours, and waits for it to finish. The command runs in a systemd unit, so it
 * survives a dropped SSH connection.
 */
export async function runNodetoolJob(guest: Guest, task: string, args: string[], workers?: Guest[]): Promise<void> {
  // An earlier job cannot replace this one: it may be a different command, or may have started before a recent write.
  await waitForJob(guest, "finish a job from an earlier run", workers);
  await guest.run(sh`systemctl reset-failed ${jobUnit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${jobUnit} --service-type=oneshot nodetool ${args}`);
  await waitForJob(guest, task, workers);
  if ((await readUnitState(guest, jobUnit)) !== "failed") return;
  // `nodetool` prints the cause of a failure before the stack trace.
  const noise = `^\\s|^-- StackTrace|^$|${jobUnit}`;
  const log = await guest.probe(sh`journalctl -q -o cat -n 200 -u ${jobUnit} | grep -vE ${noise} | tail -n 3 || true`);
  throw new Error(`${guest.name} could not ${task}: ${log.trim()}. Fix the cause, then run \`pulumi up\` again`);
}

export const runFullRepair = (guest: Guest): Promise<void> =>
  runNodetoolJob(guest, "complete a full repair", ["repair", "--full", "--force", "-iuk"]);

export const runCleanup = (guest: Guest): Promise<void> =>
  runNodetoolJob(guest, "clean up data that it no longer owns", ["cleanup"]);

/** Runs `nodetool cleanup`, which drops the data that now belongs to members that joined later. */
export const cleanUpAfterJoins: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await waitForHealthyRing(cluster, await findServingMembers(cluster), guest);
  await runCleanup(guest);
  await guest.run(sh`rm -f ${cleanupNeededFlagFile}`);
};

/** Rewrites a member's SSTables in the format of its current version. */
export const upgradeSstables: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await runNodetoolJob(guest, "upgrade its SSTables", ["upgradesstables"]);
  await recordUpgradedSstableVersion(guest);
};

/**
 * Removes a permanently dead member from the ring with `nodetool removenode`. The others take over its token ranges.
 */
export const removeDeadNode: ActionHandler = async (cluster, { name }, { argument: deadMember = "" }) => {
  const guest = await cluster.guest(name);
  const workers = await Promise.all((await findServingMembers(cluster)).map(cluster.guest));
  await waitForJob(guest, "finish a job from an earlier run", workers);
  const { address } = [...cluster.spec.members, ...cluster.leaving].find((member) => member.name === deadMember)!;
  const line = await guest.probe(sh`nodetool status | grep -E "^[UD?][NLJM] +${address} " || true`);
  const [id] = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/.exec(line) ?? [];
  if (id === undefined) return;
  if (!line.startsWith("D"))
    throw new Error(
      `cannot remove ${deadMember} from the ring, because ${name} still sees it as up. Make sure that Cassandra is stopped on ${deadMember}, then run \`pulumi up\` again`,
    );
  await runNodetoolJob(guest, `remove ${deadMember} from the ring`, ["removenode", id], workers);
  const remaining = (await findServingMembers(cluster)).filter((each) => each !== deadMember);
  const except = allMemberNames(cluster).filter((each) => ![...remaining, deadMember].includes(each));
  await waitForHealthyRing(cluster, remaining, guest, { except });
};
