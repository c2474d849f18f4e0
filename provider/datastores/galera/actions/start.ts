import { Refused } from "../../../errors";
import { allowUnverifiedStartScript, stateTransferFlushScriptPath } from "../../../guest/guard";
import { sh, enableUnitScript } from "../../../guest/shell";
import { isUnitConfirmedStopped } from "../../../guest/unit";
import { observeDataVolume, writeVolumeMarker, clearMemberStoppedMark } from "../../../guest/volume";
import { unreachableLostMembers } from "../../../member/lostMembers";
import { allMemberNames } from "../../../member/runContext";
import type { Member } from "../../../planning/spec";
import {
  dataPath,
  memberEvictedFlagFile,
  stateUuidMissingShellTest,
  recoveredPositionFile,
  accountsNotCreatedFlagFile,
} from "../settings/configuration";
import { waitUntilSynced, startTimeoutSeconds, type GaleraContext } from "./gates";
import { initializeDataScript as makeData } from "../settings/initialization";
import type { ActionHandler } from "./prepare";
import { bootstrapSystemdUnitName, clearBootstrapVoteScript, cancelOngoingAutoRecovery } from "../recovery/promise";
import { databaseUnitState } from "../sql";
import { upgradeTablesOffline } from "../upgrade/tables";
import { connectToMember, type GaleraGuest } from "../guest";

const newDataPath = `${dataPath}.new`;

/**
 * Returns a script that initializes a new cluster's data directory under a temporary name and then renames it, so that
 * the directory is either complete or absent.
 */
const initializeDataScript = (guest: GaleraGuest): string =>
  [
    sh`
if [ ! -e ${dataPath} ]; then
  rm -rf ${newDataPath}`,
    makeData(guest, newDataPath),
    sh`
  touch ${newDataPath}/${accountsNotCreatedFlagFile}; sync -f ${newDataPath}; mv -T ${newDataPath} ${dataPath}
fi
${stateTransferFlushScriptPath}`,
  ].join("");

const requireDataScript = sh`
[ -s ${dataPath}/ibdata1 ] || { echo "no data in ${dataPath}" >&2; exit 1; }`;

/** A shell script that gives the data a new state UUID, and deletes the cache and the view of the previous one. */
const newStateUuidScript = `
rm -f ${dataPath}/galera.cache ${dataPath}/gvwstate.dat
printf '# GALERA saved state\\nversion: 2.1\\nuuid:    %s\\nseqno:   0\\nsafe_to_bootstrap: 1\\n' "$(cat /proc/sys/kernel/random/uuid)" >${dataPath}/grastate.dat
chown mysql:mysql ${dataPath}/grastate.dat; sync -f ${dataPath}`;

/**
 * A shell script that restores the state UUID in grastate.dat, which a crash during DDL leaves without one. Without the
 * UUID, the bootstrap would generate a new one. The script takes it from the Galera position that InnoDB recovered.
 *
 * After such a crash, the data may include the DDL statement although the recovered seqno does not. An incremental
 * transfer (IST) would miss that statement, so the script deletes the gcache to force full state transfers.
 */
export const restoreStateUuidScript = `if [ ! -e ${dataPath}/${accountsNotCreatedFlagFile} ] && ${stateUuidMissingShellTest}; then
  history=$(grep -oE '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}:[0-9]+' ${recoveredPositionFile} | tail -n 1 | cut -d : -f 1) || { echo "nobody tells to which history these data belong" >&2; exit 1; }
  printf '# GALERA saved state\\nversion: 2.1\\nuuid:    %s\\nseqno:   -1\\nsafe_to_bootstrap: 1\\n' "$history" >${dataPath}/grastate.dat
  chown mysql:mysql ${dataPath}/grastate.dat
  rm -f ${dataPath}/galera.cache
fi`;

/** A shell command that sets `safe_to_bootstrap`, without which Galera refuses to bootstrap from the data. */
export const markSafeToBootstrapScript = `[ ! -s ${dataPath}/grastate.dat ] || sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' ${dataPath}/grastate.dat`;

/**
 * Shell commands that clear the "new cluster" flags that a killed bootstrap leaves behind. While the flags are set, a
 * normal start would bootstrap another cluster.
 */
export const clearBootstrapFlagsScript =
  "rm -f /run/mariadb-wsrep-new-cluster; systemctl unset-environment _WSREP_NEW_CLUSTER";

/**
 * Returns a script that bootstraps a single-member cluster. It runs in a transient unit, which survives a dropped
 * connection. The bootstrap flag is never persisted, so a later boot cannot bootstrap again.
 */
const bootstrapScript = (
  guest: GaleraGuest,
): string => sh`systemctl reset-failed ${guest.vendor.unit} ${bootstrapSystemdUnitName} 2>/dev/null || true
timeout ${startTimeoutSeconds} systemd-run --quiet --collect --wait --unit=${bootstrapSystemdUnitName} galera_new_cluster || true`;

/** Returns a script that starts a member normally, so that it joins an existing cluster and never bootstraps one. */
export function startWithoutBootstrapScript(guest: GaleraGuest): string {
  const { unit } = guest.vendor;
  return `${allowUnverifiedStartScript}\n${clearBootstrapVoteScript}\nsystemctl reset-failed ${unit} 2>/dev/null || true; systemctl start --no-block ${unit}`;
}

/** Starts a new cluster. */
export const bootstrapNewCluster: ActionHandler = (cluster, member, step) =>
  startCluster(cluster, member, initializeDataScript, step?.argument);

/** Restarts the cluster from the member with the newest data, or from the member that the operator chose. */
export const recoverClusterFromMember: ActionHandler = async (cluster, member, step) => {
  const abandoned = (await unreachableLostMembers(cluster)).filter((name) =>
    cluster.spec.lost!.abandoned.includes(name),
  );
  const leaving = cluster.leaving.filter(({ name }) => !abandoned.includes(name));
  const isNewHistory = step?.argument !== undefined && leaving.length < cluster.leaving.length;
  await (isNewHistory
    ? startCluster({ ...cluster, leaving }, member, () => requireDataScript + newStateUuidScript, step.argument)
    : startCluster(cluster, member, () => requireDataScript, step?.argument));
};

/** Restarts a cluster whose only member was just stopped. */
export const startSingleMemberCluster = (cluster: GaleraContext, member: Member): Promise<void> =>
  startCluster(cluster, member, () => ":");

/**
 * Bootstraps the cluster on one member. Throws if any member is already running.
 *
 * - `prepareDataScript` returns the shell commands that create or check the member's data.
 * - `abandonedJson` is set only if the operator forced a recovery from this member. It is a JSON object whose keys name
 * the other members whose data the cluster will no longer use.
 */
async function startCluster(
  cluster: GaleraContext,
  member: Member,
  prepareDataScript: (guest: GaleraGuest) => string,
  abandonedJson?: string,
): Promise<void> {
  const guest = await connectToMember(cluster, member.name);
  await refuseIfAnyMemberIsUp(cluster);
  await upgradeTablesOffline(guest);
  await cancelOngoingAutoRecovery(cluster);
  // The upgrade may have taken hours, in which another member may have started.
  await refuseIfAnyMemberIsUp(cluster);
  await clearMemberStoppedMark(guest, cluster.spec.owner, member);
  if (abandonedJson !== undefined) await recordForcedRecovery(cluster, member, abandonedJson);
  const commands = [
    prepareDataScript(guest),
    allowUnverifiedStartScript,
    restoreStateUuidScript,
    `rm -f ${dataPath}/${memberEvictedFlagFile}`,
    markSafeToBootstrapScript,
    enableUnitScript(guest.vendor.unit),
    bootstrapScript(guest),
  ];
  await guest.run(commands.join("\n"));
  await waitUntilSynced(cluster, [member.name], guest, { seconds: startTimeoutSeconds });
}

/** Refuses to bootstrap while any member is up, because writes accepted by a second cluster would be lost. */
async function refuseIfAnyMemberIsUp(cluster: GaleraContext): Promise<void> {
  for (const name of allMemberNames(cluster)) {
    const guest = await connectToMember(cluster, name);
    const state = await databaseUnitState(guest);
    if (!isUnitConfirmedStopped(state))
      throw new Refused(
        "cannot bootstrap a cluster while a member is up",
        `${guest.vendor.title} on ${name} is ${state}`,
        "run `pulumi up` again to plan from the current state",
      );
  }
}

/**
 * Records on the members' volumes that the operator forced a recovery from `member`, and abandoned the data of the
 * members in `abandonedJson`. Call this before the bootstrap, so that the next run knows which data to move aside even
 * if this run is interrupted.
 *
 * The record also keeps a member with abandoned data from starting at boot, because joining the cluster would erase
 * that data.
 */
async function recordForcedRecovery(cluster: GaleraContext, member: Member, abandonedJson: string): Promise<void> {
  const { spec, leaving } = cluster;
  const chosenOver: Record<string, string> = JSON.parse(abandonedJson);
  for (const other of [...spec.members, ...leaving].filter(({ name }) => name in chosenOver)) {
    const guest = await connectToMember(cluster, other.name);
    const [{ disk, mounted, hasHadData }] = await observeDataVolume(guest, spec.owner, other, ":");
    if (disk === "ours" && mounted) await writeVolumeMarker(guest, spec.owner, other, { hasHadData, left: true });
  }
  const guest = await connectToMember(cluster, member.name);
  const [{ hasHadData }] = await observeDataVolume(guest, spec.owner, member, ":");
  await writeVolumeMarker(guest, spec.owner, member, { hasHadData, left: false, chosenOver });
}
