import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { GaleraContext } from "../actions/gates";
import { dataPath } from "../settings/configuration";
import { connectToMember } from "../guest";

/**
 * The file with the recovery agent's current vote, called a promise. After a full outage, the agents elect the member
 * that bootstraps the cluster. The file holds `ROUND CANDIDATE`: the election round and the chosen member. The database
 * cannot start while the file exists.
 */
export const bootstrapVoteFile = `${mountPoint}/.promise`;
/** The file with the recovery agent's previous vote. It keeps the agent from voting twice in one election round. */
export const lastBootstrapVoteFile = `${mountPoint}/.last-promise`;
/**
 * A file that exists while the recovery agent has stopped the server. It tells this apart from a stop by an operator.
 */
export const stoppedForRecoveryFlagFile = "/run/datastores/parked";
/** Galera's saved view of the last primary component, from which `pc.recovery` restores that component. */
export const gvwstateFilePath = `${dataPath}/gvwstate.dat`;
export const bootstrapSystemdUnitName = "datastores-bootstrap";

/**
 * A shell script that closes the recovery agent's vote on which member bootstraps, so that the database can start.
 *
 * The script deletes gvwstate.dat first. Otherwise the member could restore the old primary component next to the newly
 * bootstrapped one.
 */
export const closeBootstrapVoteScript = sh`if [ -e ${bootstrapVoteFile} ]; then
  mkdir -p /run/datastores; touch ${stoppedForRecoveryFlagFile}
  rm -f ${gvwstateFilePath}; sync -f ${mountPoint}
  mv ${bootstrapVoteFile} ${lastBootstrapVoteFile}; sync -f ${mountPoint}
fi`;

const failIfBootstrappingScript = sh`! systemctl is-active --quiet ${bootstrapSystemdUnitName} || { echo "cannot bootstrap the cluster, because a bootstrap is already under way on this member. Run pulumi up again" >&2; exit 1; }`;

/**
 * Cancels any automatic recovery that is under way, so that `pulumi up` can bootstrap the cluster itself. It closes the
 * vote of every member's recovery agent, so the member that the agents elected can no longer bootstrap.
 *
 * The agents cannot bootstrap alongside `pulumi up` later, either. A new election needs every agent to act, and an
 * agent first revokes the expired lease (lock) of `pulumi up`. Without that lease, `pulumi up` cannot bootstrap.
 */
export async function cancelOngoingAutoRecovery(cluster: GaleraContext): Promise<void> {
  for (const name of allMemberNames(cluster))
    await (await connectToMember(cluster, name)).run(`${failIfBootstrappingScript}\n${closeBootstrapVoteScript}`);
}
