import { Refused } from "../../../errors";
import { readInstalledVersion } from "../../../guest/packages";
import { allowUnverifiedStartScript, transferFlushedShellCondition } from "../../../guest/guard";
import { sh, enableUnitScript } from "../../../guest/shell";
import { isUnitConfirmedStopped } from "../../../guest/unit";
import { observeDataVolume, writeVolumeMarker, mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { refuseIfVersionDiffersFromCluster } from "../../../member/versions";
import type { Member } from "../../../planning/spec";
import { hasUnreadableData, moveDataAside, moveUnreadableDataAside } from "./moveAside";
import { dataPath as data, serverPackagesOf, fileRecreatedByStateTransfer } from "../settings/configuration";
import { copyDataToNewMember } from "./initialCopy";
import { chooseDonors } from "./donors";
import { printIfEvictedScript } from "./eviction";
import { waitUntilSynced, waitUntilDataIsOnDisk, findServingMembers, type GaleraContext } from "../actions/gates";
import { findEligibleDonors } from "./incremental";
import { observeMemberStatus } from "../observe";
import type { ActionHandler } from "../actions/prepare";
import { clearBootstrapVoteScript } from "../recovery/promise";
import { shortenWsrepClusterName } from "../actions/shortenGroupName";
import { checkNoMemberHasNewerWrites } from "../rules";
import type { Status } from "../status";
import { databaseUnitState } from "../sql";
import { clearBootstrapFlagsScript } from "../actions/start";
import { refuseIncompatibleRelease } from "../upgrade/compatibility";
import { repairAndSyncSystemTables, upgradeTablesOffline } from "../upgrade/tables";
import { sstCompleteShellTest, raiseOpenFileLimit } from "./transfer";
import { connectToMember, type GaleraGuest } from "../guest";

/**
 * Starts a member and adds it to the running cluster. If possible, the member receives only the writes that it missed
 * (IST). If not, it receives a full state transfer (SST) from a donor.
 */
export const joinMemberToCluster: ActionHandler = async (cluster, member) => {
  const guest = await connectToMember(cluster, member.name);
  await refuseIfVersionDiffersFromCluster(cluster, member, serverPackagesOf(guest).server);
  const others = await requireRunningPeers(cluster, member);
  await shortenWsrepClusterName(cluster, others);
  const isDown = isUnitConfirmedStopped(await databaseUnitState(guest));
  // A member that is already starting has requested its state transfer, so any member may be its donor.
  const eligibleDonors = isDown ? await prepareData(cluster, member, others) : others;
  const mustRestoreMarker = await prepareVolumeForJoin(cluster, member, isDown);
  await Promise.all(eligibleDonors.map(async (name) => raiseOpenFileLimit(await connectToMember(cluster, name))));
  const donors = await chooseDonors(cluster, member, eligibleDonors, others);
  if (isDown && eligibleDonors[0] !== undefined)
    await copyDataToNewMember(await connectToMember(cluster, eligibleDonors[0]), guest);
  const addresses = addressesOf(cluster, others);
  await guest.run(startScript(guest, `--wsrep-sst-donor=${donors} --wsrep-cluster-address=gcomm://${addresses}`));
  await waitUntilSynced(cluster, [...others, member.name], guest);
  await waitUntilDataIsOnDisk(guest);
  await repairAndSyncSystemTables(guest);
  if (mustRestoreMarker) await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await guest.run("systemctl unset-environment MYSQLD_OPTS");
};

/**
 * Returns the other members that are serving. Refuses if there are none: with no cluster to join, the given member
 * would form a separate one.
 */
async function requireRunningPeers(cluster: GaleraContext, { name }: Member): Promise<string[]> {
  const others = await findServingMembers(
    cluster,
    allMemberNames(cluster).filter((other) => other !== name),
  );
  if (others.length > 0) return others;
  throw new Refused(
    "cannot add a member to a cluster that is not running",
    "no other member is Synced or a donor",
    "run `pulumi up` again to make a new plan from the current state",
  );
}

/** Upgrades the tables of a stopped member before it joins the cluster. Returns the members that can be its donor. */
async function prepareData(cluster: GaleraContext, member: Member, others: string[]): Promise<string[]> {
  const guest = await connectToMember(cluster, member.name);
  await refuseIncompatibleRelease(cluster, member.name, await readInstalledVersion(guest, guest.vendor.server));
  const status = await refuseIfMemberIsAhead(cluster, member, others);
  let eligibleDonors = await findEligibleDonors(cluster, member, status, others);
  const hasConsistentData = status.is === "down" && status.data.is === "whole";
  // An upgrade can take long, and the donors' caches may no longer hold the writes that the member missed.
  if (hasConsistentData && (await upgradeTablesOffline(guest)))
    eligibleDonors = await findEligibleDonors(cluster, member, status, others);
  return eligibleDonors;
}

/**
 * Observes a joining member and returns its status. Refuses if the member has newer writes than the running members,
 * because joining would erase them.
 *
 * This repeats a check of the planner. The planner can miss the newer writes on a replaced server, because their seqno
 * can be read only after MariaDB is installed.
 */
async function refuseIfMemberIsAhead(cluster: GaleraContext, member: Member, others: string[]): Promise<Status> {
  const statuses = await Promise.all(
    [...cluster.spec.members, ...cluster.leaving]
      .filter(({ name }) => name === member.name || others.includes(name))
      .map(async (each): Promise<[string, Status]> => [each.name, await observeMemberStatus(cluster, each)]),
  );
  const refusal = checkNoMemberHasNewerWrites({
    sights: statuses,
    running: statuses.filter(([name]) => name !== member.name),
  });
  if (refusal) throw refusal;
  return new Map(statuses).get(member.name)!;
}

/** A shell command that prints `cut` if a power loss left the last state transfer incomplete. */
const printIfTransferInterrupted = `${sstCompleteShellTest} || echo cut`;

/**
 * Prepares a member's volume so that the member can join the cluster:
 *
 * - If the cluster evicted the member as inconsistent, its data is moved aside, because joining would erase it.
 * - If an incomplete state transfer left data that MariaDB cannot open, that data is moved aside.
 * - In all other cases, the volume's marker file is updated to allow a start. The file blocks a start after the member
 *   was removed (`left`) or the cluster was stopped on purpose (`held`).
 *
 * Moving data aside also marks the volume as empty, by clearing `hasHadData` in the marker file. Returns true if the
 * caller must set `hasHadData` again once the member has joined.
 */
async function prepareVolumeForJoin(cluster: GaleraContext, member: Member, isDown: boolean): Promise<boolean> {
  const guest = await connectToMember(cluster, member.name);
  const [{ hasHadData, left, held }, output] = await observeDataVolume(
    guest,
    cluster.spec.owner,
    member,
    printIfTransferInterrupted,
  );
  if (isDown && (await guest.probe(printIfEvictedScript)) !== "") {
    await moveDataAside(guest, cluster, member, "differs");
    return hasHadData;
  }
  if (isDown && output.trim() === "cut" && (await hasUnreadableData(guest))) {
    await moveUnreadableDataAside(guest, cluster, member);
    return hasHadData;
  }
  if (left || held) await writeVolumeMarker(guest, cluster.spec.owner, member, { hasHadData, left: false });
  return false;
}

const transferIsComplete = transferFlushedShellCondition(`${mountPoint}/${fileRecreatedByStateTransfer}`, mountPoint);
/**
 * Returns a shell command that deletes a stopped member's `grastate.dat` if a power loss interrupted its last state
 * transfer. The data may look complete even so. Deleting the file makes the member request a full state transfer.
 */
const discardIncompleteTransferScript = (unit: string): string =>
  `case "$(systemctl is-active ${unit} || true)" in inactive|failed) ${transferIsComplete} || rm -f ${data}/grastate.dat;; esac`;

/**
 * Returns shell commands that start the server with extra options, for this start only.
 *
 * An interrupted bootstrap can leave its "new cluster" flag in /run. The commands delete that flag first, so that the
 * server joins the running cluster and does not bootstrap a new one.
 */
function startScript(guest: GaleraGuest, options: string): string {
  const { unit } = guest.vendor;
  const setting = `MYSQLD_OPTS=${options}`;
  return [
    allowUnverifiedStartScript,
    clearBootstrapVoteScript,
    clearBootstrapFlagsScript,
    sh`[ -d ${data} ] || install -d -o mysql -g mysql -m 700 ${data}`,
    discardIncompleteTransferScript(unit),
    sh`systemctl set-environment ${setting}`,
    enableUnitScript(unit),
    `systemctl reset-failed ${unit} 2>/dev/null || true`,
    `systemctl start --no-block ${unit}`,
  ].join("\n");
}

/**
 * Returns the comma-separated addresses of the running members. The list in the option file is not enough: it omits
 * members that are being removed, and those may be the only ones running.
 */
const addressesOf = ({ spec, leaving }: GaleraContext, running: string[]): string =>
  [...spec.members, ...leaving]
    .filter(({ name }) => running.includes(name))
    .map(({ address }) => address)
    .join(",");
