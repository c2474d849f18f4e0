import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { GaleraContext } from "../actions/gates";
import { dataPath } from "../settings/configuration";
import { connectToMember } from "../guest";

/**
 * The file in which the recovery agent stores its vote. After a full outage, the agents hold an election to choose the
 * member that bootstraps the cluster. The agent's own code calls a vote a "promise".
 *
 * The file contains `ROUND CANDIDATE`: the number of the election round, and the member that the agent voted for. The
 * database cannot start while the file exists.
 */
export const bootstrapVoteFile = `${mountPoint}/.promise`;
/** The file with the recovery agent's previous vote. It keeps the agent from voting twice in one election round. */
export const lastBootstrapVoteFile = `${mountPoint}/.last-promise`;
/** A flag file that says that the server was stopped by the recovery agent, and not by an operator. */
export const stoppedForRecoveryFlagFile = "/run/datastores/parked";
/** Galera's saved view of the last primary component, from which `pc.recovery` restores that component. */
export const gvwstateFilePath = `${dataPath}/gvwstate.dat`;
export const bootstrapSystemdUnitName = "datastores-bootstrap";

/**
 * A shell script that clears the recovery agent's vote, so that the database can start again. It renames
 * `bootstrapVoteFile` to `lastBootstrapVoteFile`.
 *
 * The script deletes gvwstate.dat first. With that file, the member could restore the old primary component while
 * another member bootstraps a new one, which would split the cluster.
 */
export const clearBootstrapVoteScript = sh`if [ -e ${bootstrapVoteFile} ]; then
  mkdir -p /run/datastores; touch ${stoppedForRecoveryFlagFile}
  rm -f ${gvwstateFilePath}; sync -f ${mountPoint}
  mv ${bootstrapVoteFile} ${lastBootstrapVoteFile}; sync -f ${mountPoint}
fi`;

const failIfBootstrappingScript = sh`! systemctl is-active --quiet ${bootstrapSystemdUnitName} || { echo "cannot bootstrap the cluster, because a bootstrap is already under way on this member. Run pulumi up again" >&2; exit 1; }`;

/**
 * Cancels any automatic recovery that is under way, so that `pulumi up` can bootstrap the cluster itself. It clears the
 * vote of every member's recovery agent, so the member that the agents elected can no longer bootstrap.
 *
 * A later election cannot race with `pulumi up` either, because of the lease (lock) that the run holds on each member:
 *
 * - An election needs the vote of every agent, and no agent acts while its member has a valid lease.
 * - If the lease has expired, the agent deletes it before it acts. The member then rejects the run's commands.
 */
export async function cancelOngoingAutoRecovery(cluster: GaleraContext): Promise<void> {
  for (const name of allMemberNames(cluster))
    await (await connectToMember(cluster, name)).run(`${failIfBootstrappingScript}\n${clearBootstrapVoteScript}`);
}
