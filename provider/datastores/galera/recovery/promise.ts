import { sh } from "../../../guest/shell";
import { mountPoint } from "../../../guest/volume";
import { allMemberNames, type RunContext } from "../../../member/runContext";
import { dataPath } from "../settings/configuration";

/** The open promise of the member's recovery agent, as `ROUND CANDIDATE`. The unit does not start while it exists. */
export const promiseFile = `${mountPoint}/.promise`;
/** The last promise that was closed. It keeps the agent from promising the same round twice. */
export const lastPromiseFile = `${mountPoint}/.last-promise`;
/** Exists while the server is down for a recovery, and not because a person stopped it. */
export const parkedFile = "/run/datastores/parked";
/** Galera's saved view of the last primary component, from which `pc.recovery` restores that component. */
export const viewFile = `${dataPath}/gvwstate.dat`;
export const bootstrapUnit = "datastores-bootstrap";

/**
 * Shell commands: close the member's promise, if it has an open one. The saved view is deleted first. With it, the
 * member could restore the former primary component beside the one that the candidate has bootstrapped.
 */
export const closePromise = sh`if [ -e ${promiseFile} ]; then
  mkdir -p /run/datastores; touch ${parkedFile}
  rm -f ${viewFile}; sync -f ${mountPoint}
  mv ${promiseFile} ${lastPromiseFile}; sync -f ${mountPoint}
fi`;

const refuseDuringBootstrap = sh`! systemctl is-active --quiet ${bootstrapUnit} || { echo "cannot bootstrap the cluster, because a bootstrap is already under way on this member. Run pulumi up again" >&2; exit 1; }`;

/**
 * Closes the promises of all members before a run bootstraps the cluster. The candidate's promise is among them, so its
 * agent can no longer bootstrap. A new round needs an action on every member, and the agent ends a run's expired lease
 * before it acts, so the run's own bootstrap is refused if the agents have gone on without it.
 */
export async function takeOverRecovery(cluster: RunContext): Promise<void> {
  for (const name of allMemberNames(cluster))
    await (await cluster.guest(name)).run(`${refuseDuringBootstrap}\n${closePromise}`);
}
