import { sh } from "../../../guest/shell";
import type { GaleraContext } from "../actions/gates";
import type { Member } from "../../../planning/spec";
import { connectToMember } from "../guest";

/** The folder with the recovery agent's settings. It is on the root disk, so it does not need a mounted volume. */
export const agentSettingsFolder = "/etc/datastores/galera";
/** The file that pauses automatic recovery. While any member has it, no recovery agent stops or starts a server. */
export const recoveryPausedFlagFile = `${agentSettingsFolder}/paused`;

/**
 * Pauses automatic recovery for the whole cluster by creating a flag file on one member. The `verify` step of a later
 * run deletes the file.
 */
export async function pauseAutomaticRecovery(
  cluster: Pick<GaleraContext, "guest" | "spec">,
  { name }: Member,
): Promise<void> {
  const guest = await connectToMember(cluster, name);
  await guest.run(
    sh`mkdir -p ${agentSettingsFolder}; touch ${recoveryPausedFlagFile}; sync -f ${recoveryPausedFlagFile}`,
  );
}
