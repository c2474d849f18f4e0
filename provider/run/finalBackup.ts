import { takeBackupNow } from "../backup/manual";
import { datastoreByName } from "../datastores";
import type { Outputs } from "../document/inputs";
import { errorMessage } from "../errors";
import { storedStatusesOf } from "../member/model";
import { membersBeingRemoved } from "../planning/spec";
import { connectToCluster, loginTimeoutSeconds } from "./connect";

/** Checks whether clients may have written to a cluster. They have not if its creation or its restore never finished. */
const mayHaveData = (state: Outputs): boolean =>
  !state.restoring &&
  (state.status !== "failed" ||
    Object.values(storedStatusesOf(state)).some(
      (status) => !("hasHadData" in status) || status.hasHadData || status.is !== "down",
    ));

/** Takes the last backup of a cluster that is being destroyed. Returns an error message if that fails. */
export async function takeFinalBackup(state: Outputs): Promise<string | undefined> {
  if (!state.backup || state.skipFinalBackup || !mayHaveData(state)) return undefined;
  const { owner, pins, formerKeys: former } = state;
  const refusal = (cause: string) =>
    `cannot delete ${owner.cluster}, because its final backup failed: ${cause.replace(/\.$/, "")}. Nothing was deleted. ` +
    "To destroy the cluster without a final backup, set backup.final to false, run `pulumi up`, then destroy";
  if (state.state === "stopped") return refusal("the cluster is stopped, and a backup needs state to be running");
  const log = (line: string) => console.log(`[${owner.cluster}] ${line}`);
  const leaving = membersBeingRemoved(state, state.known);
  const options = { leaving, pins, former, seconds: loginTimeoutSeconds, log: console.log };
  const { guests, cluster } = connectToCluster(state, options);
  try {
    const { name } = await takeBackupNow(datastoreByName(state.datastore).backup, cluster, "final", log);
    log(`the final backup is ${name}. All backups stay in the store, as "${owner.cluster}/${state.backupId}"`);
    return undefined;
  } catch (error) {
    return refusal(errorMessage(error));
  } finally {
    await guests.close();
  }
}
