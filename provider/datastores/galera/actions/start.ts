import { Refused } from "../../../errors";
import { letStart, settle } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { sh, startedAtBoots } from "../../../guest/shell";
import { hasEnded } from "../../../guest/unit";
import { lookAtVolume, mark, release } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { Member } from "../../../planning/spec";
import { dataPath as data, differs, noHistory, positionFile, unsecured } from "../settings/configuration";
import { gate, startSeconds, type Galera } from "./gates";
import { makeData } from "../settings/lasting";
import type { ActionHandler } from "./prepare";
import { bootstrapUnit, closePromise, takeOverRecovery } from "../recovery/promise";
import { unitState } from "../sql";
import { upgradeTables } from "../upgrade/tables";
import { vendorOf } from "../vendors/vendor";

const newData = `${data}.new`;

/** Makes the data directory of a new cluster aside, and moves it in one go: it is whole or absent. */
const makeNewData = (guest: Guest): string =>
  [
    sh`
if [ ! -e ${data} ]; then
  rm -rf ${newData}`,
    makeData(guest, newData),
    sh`
  touch ${newData}/${unsecured}; sync -f ${newData}; mv -T ${newData} ${data}
fi
${settle}`,
  ].join("");

const refuseWithoutData = sh`
[ -s ${data}/ibdata1 ] || { echo "no data in ${data}" >&2; exit 1; }`;

/**
 * Writes the history of torn data, which Galera forgot, into its file again, as InnoDB tells it: without it the cluster
 * would begin another one. Galera's cache of writes goes: torn data may be a statement ahead of their position, so
 * nobody may join from there by writes alone.
 */
export const restoreHistory = `if [ ! -e ${data}/${unsecured} ] && ${noHistory}; then
  history=$(grep -oE '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}:[0-9]+' ${positionFile} | tail -n 1 | cut -d : -f 1) || { echo "nobody tells to which history these data belong" >&2; exit 1; }
  printf '# GALERA saved state\\nversion: 2.1\\nuuid:    %s\\nseqno:   -1\\nsafe_to_bootstrap: 1\\n' "$history" >${data}/grastate.dat
  chown mysql:mysql ${data}/grastate.dat
  rm -f ${data}/galera.cache
fi`;

/** Sets Galera's own flag, without which it begins no cluster from these data. */
export const allowBootstrap = `[ ! -s ${data}/grastate.dat ] || sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' ${data}/grastate.dat`;

/** Shell commands: remove what a killed bootstrap leaves until the next boot, by which a start would bootstrap again. */
export const forgetBootstrap = "rm -f /run/mariadb-wsrep-new-cluster; systemctl unset-environment _WSREP_NEW_CLUSTER";

/**
 * Has the systemd that runs start a cluster of one member. A transient unit does it, which a lost connection does not
 * cut. That this start begins a cluster is written nowhere, so no later boot can do it again.
 */
const startAlone = (
  guest: Guest,
): string => sh`systemctl reset-failed ${vendorOf(guest).unit} ${bootstrapUnit} 2>/dev/null || true
timeout ${startSeconds} systemd-run --quiet --collect --wait --unit=${bootstrapUnit} galera_new_cluster || true`;

/** Shell commands: start a member as its boot does. It finds the cluster that the others form, and never begins one. */
export function startAsAtBoot(guest: Guest): string {
  const { unit } = vendorOf(guest);
  return `${letStart}\n${closePromise}\nsystemctl reset-failed ${unit} 2>/dev/null || true; systemctl start --no-block ${unit}`;
}

/** Starts a new cluster. */
export const bootstrap: ActionHandler = (cluster, member, step) =>
  startCluster(cluster, member, makeNewData, step?.argument);

/** Starts the cluster again from the member with the newest data, or from the one on which a person has decided. */
export const recover: ActionHandler = (cluster, member, step) =>
  startCluster(cluster, member, () => refuseWithoutData, step?.argument);

/** Starts a cluster again whose only member was stopped a moment ago. */
export const startOnlyMember = (cluster: Galera, member: Member): Promise<void> =>
  startCluster(cluster, member, () => ":");

/**
 * Starts a cluster of one member, once no member is up. `prepare` are shell commands that see to its data. `decision`
 * names what a person has decided to go on without, as JSON.
 */
async function startCluster(
  cluster: Galera,
  member: Member,
  prepare: (guest: Guest) => string,
  decision?: string,
): Promise<void> {
  const guest = await cluster.guest(member.name);
  await refuseWhileUp(cluster);
  await upgradeTables(guest);
  await takeOverRecovery(cluster);
  // The upgrade may have taken hours, in which another member may have started.
  await refuseWhileUp(cluster);
  await release(guest, cluster.spec.owner, member);
  if (decision !== undefined) await writeDown(cluster, member, decision);
  const commands = [
    prepare(guest),
    letStart,
    restoreHistory,
    `rm -f ${data}/${differs}`,
    allowBootstrap,
    startedAtBoots(vendorOf(guest).unit),
    startAlone(guest),
  ];
  await guest.run(commands.join("\n"));
  await gate(cluster, [member.name], guest, { seconds: startSeconds });
}

/** Refuses to begin a cluster while any member is up: a second one beside it would take writes that are lost. */
async function refuseWhileUp(cluster: Galera): Promise<void> {
  for (const name of allMemberNames(cluster)) {
    const guest = await cluster.guest(name);
    const state = await unitState(guest);
    if (!hasEnded(state))
      throw new Refused(
        "no cluster is bootstrapped while a member is up",
        `${vendorOf(guest).title} on ${name} is ${state}`,
        "run `pulumi up` again: it plans from what it then sees",
      );
  }
}

/**
 * Writes a person's decision on the volumes, before it counts: a run that is cut then finds what is still to be set
 * aside. Until that is done, no boot starts a member that holds some of it: it would find the cluster, which erases
 * what it holds.
 */
async function writeDown(cluster: Galera, member: Member, decision: string): Promise<void> {
  const { spec, leaving } = cluster;
  const chosenOver: Record<string, string> = JSON.parse(decision);
  for (const other of [...spec.members, ...leaving].filter(({ name }) => name in chosenOver)) {
    const guest = await cluster.guest(other.name);
    const [{ disk, mounted, hasHadData }] = await lookAtVolume(guest, spec.owner, other, ":");
    if (disk === "ours" && mounted) await mark(guest, spec.owner, other, { hasHadData, left: true });
  }
  const guest = await cluster.guest(member.name);
  const [{ hasHadData }] = await lookAtVolume(guest, spec.owner, member, ":");
  await mark(guest, spec.owner, member, { hasHadData, left: false, chosenOver });
}
