import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { GaleraContext } from "../actions/gates";
import { dataPath } from "../settings/configuration";
import { guestOf } from "../guest";

/**
 * The file with the recovery agent's open promise, as `ROUND CANDIDATE`: its vote for the member that will bootstrap in
 * that recovery round. The database's unit does not start while the file exists.
 */
export const promiseFile = `${mountPoint}/.promise`;
/** The last promise that was closed. It keeps the agent from promising the same round twice. */
export const lastPromiseFile = `${mountPoint}/.last-promise`;
/** A file that exists while the server is stopped for a recovery, as opposed to stopped by an operator. */
export const stoppedForRecoveryFile = "/run/datastores/parked";
/** Galera's saved view of the last primary component, from which `pc.recovery` restores that component. */
export const savedViewFile = `${dataPath}/gvwstate.dat`;
export const bootstrapUnit = "datastores-bootstrap";

/**
 * A shell script that closes the member's open promise, if any. It deletes the saved view first. Otherwise the member
 * could restore the previous primary component alongside the one that the candidate has bootstrapped.
 */
export const closePromiseScript = sh`if [ -e ${promiseFile} ]; then
  mkdir -p /run/datastores; touch ${stoppedForRecoveryFile}
  rm -f ${savedViewFile}; sync -f ${mountPoint}
  mv ${promiseFile} ${lastPromiseFile}; sync -f ${mountPoint}
fi`;

const failIfBootstrappingScript = sh`! systemctl is-active --quiet ${bootstrapUnit} || { echo "cannot bootstrap the cluster, because a bootstrap is already under way on this member. Run pulumi up again" >&2; exit 1; }`;

/**
 * Closes the promises of all members before a run bootstraps the cluster. This includes the candidate's promise, so its
 * agent can no longer bootstrap. A new round needs an action on every member, and an agent revokes a run's expired
 * lease before it acts. So if the agents have continued without the run, the run's own bootstrap is refused.
 */
export async function takeOverRecovery(cluster: GaleraContext): Promise<void> {
  for (const name of allMemberNames(cluster))
    await (await guestOf(cluster, name)).run(`${failIfBootstrappingScript}\n${closePromiseScript}`);
}
