import type { dynamic } from "@pulumi/pulumi";
import { changedProperties, type InputsForPlanning, type RawProperties } from "./document/changes";
import { outputsSchema, parseOrThrow, type Inputs, type Outputs } from "./document/inputs";
import { stateAfterInterruptedRuns, interruptedRuns } from "./document/journal";
import { isUnknown, toPlainJson } from "./document/unknowns";
import { errorMessage } from "./errors";
import { blockMemberDeletion, allowDeletingAllMembers, allowDeletingRemovedMembers } from "./guards";
import type { ApprovedPlan } from "./planning/approval";
import type { Member } from "./planning/spec";
import { checkClusterInputs } from "./preview/check";
import { diffCluster, canUpdateWithoutSsh, markClusterRefreshed, throwWithoutStackTrace } from "./preview/diff";
import { previewPlan } from "./preview/previewPlan";
import { statusAfterRefresh } from "./preview/health";
import { withObservedServers } from "./preview/observedServers";
import { checkRequirementsInputs } from "./preview/requirements";
import { planClusterCreation } from "./preview/storedPlan";
import { allowServerReplacements, enforceServerReplacementLimit } from "./replacements";

export { createGuard, removeGuard, removeJournal, updateGuard } from "./guards";
export {
  checkJournalInputs as checkJournal,
  createJournalResource as createJournal,
  updateJournalResource as updateJournal,
} from "./preview/journal";
export {
  createRequirementsResource as createRequirements,
  updateRequirementsResource as updateRequirements,
} from "./preview/requirements";
export { checkSshKey, createSshKey, updateSshKey } from "./security/generatedKey";

/** Loads the code that connects to members. A preview does not need it. */
const loadRunner = () => import("./run");

export const checkRequirements: typeof checkRequirementsInputs = (olds, news) => {
  allowServerReplacements(news.document as InputsForPlanning, news.replace, news.before);
  return checkRequirementsInputs(olds, news);
};

/** The CA certificate of each cluster in the program, keyed by the cluster's server IDs. */
const certificates = new Map<string, string>();

function recordCertificate({ members, authority }: Partial<Inputs>): void {
  if (members && authority) certificates.set(serverIdsKey(members), authority.certificate);
}

const serverIdsKey = (members: Member[]): string =>
  members
    .map(({ server }) => server)
    .sort()
    .join();

/**
 * Checks whether these outputs belong to an old `Cluster` resource that Pulumi has replaced but not yet deleted. The
 * old resource has the same servers as the current one, but a different CA. Deleting it must not affect the cluster.
 *
 * `check` refuses replacements, so such a resource exists only in a state from an earlier release.
 */
function isReplacedCopy({ members, authority }: Partial<Outputs>): boolean {
  if (!members || !authority) return false;
  const certificate = certificates.get(serverIdsKey(members));
  return certificate !== undefined && certificate !== authority.certificate;
}

export function check(olds: RawProperties | undefined, news: RawProperties): Promise<dynamic.CheckResult> {
  recordCertificate((olds ?? {}) as Partial<Inputs>);
  blockMemberDeletion(news as InputsForPlanning);
  return checkClusterInputs(olds, news);
}

export async function diff(id: string, olds: Outputs, news: RawProperties): Promise<dynamic.DiffResult> {
  if (isUnknown(news.members)) enforceServerReplacementLimit(olds);
  const result = await diffCluster(id, olds, news);
  // A run may have been killed after the cluster released a member and before Pulumi deleted its server.
  if (interruptedRuns(olds, news).length === 0) allowDeletingRemovedMembers(olds);
  return result;
}

export async function create(news: RawProperties): Promise<dynamic.CreateResult> {
  const resuming = interruptedRuns(undefined, news).length > 0;
  const { convergeCluster } = await loadRunner();
  const outs = await convergeCluster(news, { steps: planClusterCreation(news as InputsForPlanning), resuming });
  recordCertificate(news as Partial<Inputs>);
  allowDeletingRemovedMembers(outs as Outputs);
  return { id: (news as InputsForPlanning).owner.cluster, outs };
}

export async function update(_id: string, olds: Outputs, news: RawProperties): Promise<dynamic.UpdateResult> {
  const { convergeCluster, pauseAutomaticRecovery } = await loadRunner();
  const outs = canUpdateWithoutSsh(olds, news, changedProperties(olds, news))
    ? storeArguments(olds, news)
    : await convergeCluster(news, await approvedSteps(olds, news), olds);
  // An interrupted run may have ended the previous maintenance.
  const wasPaused = olds.maintenance === true && interruptedRuns(olds, news).length === 0;
  if (news.maintenance === true && !wasPaused) await pauseAutomaticRecovery(outs as Outputs);
  allowDeletingRemovedMembers(outs as Outputs);
  return { outs };
}

const approvedSteps = async (olds: Outputs, news: RawProperties): Promise<ApprovedPlan> => ({
  steps: previewPlan(await withObservedServers(olds, news), news as InputsForPlanning).steps,
  resuming: interruptedRuns(olds, news).length > 0,
});

/**
 * Returns the outputs of an update that only stores new arguments and changes no member. The outputs also record what
 * interrupted runs may have changed, such as added members and SSH keys.
 */
const storeArguments = (olds: Outputs, news: RawProperties): RawProperties =>
  toPlainJson({
    ...stateAfterInterruptedRuns(olds, interruptedRuns(olds, news), (news as InputsForPlanning).members),
    login: undefined,
    ...Object.fromEntries(changedProperties(olds, news).map((key) => [key, undefined])),
    ...news,
    unfinished: undefined,
  });

/**
 * Observes the members for `pulumi refresh`. It never throws, and an unreachable member keeps its last observed status.
 */
export async function read(id: string, props: Outputs): Promise<dynamic.ReadResult> {
  markClusterRefreshed(id);
  try {
    const { refreshOutputs } = await loadRunner();
    const refreshed = (await refreshOutputs(parseOrThrow(outputsSchema, props, "state"), props)) as Outputs;
    return { id, props: { ...refreshed, status: statusAfterRefresh(refreshed) } };
  } catch (error) {
    console.log(`[${id}] cannot observe the members for the refresh: ${errorMessage(error)}`);
    return { id, props };
  }
}

/**
 * Deletes a `Cluster` resource. It takes a final backup if the cluster has backups. It does not drain the members,
 * because their servers are deleted too.
 */
export async function remove(_id: string, props: Outputs): Promise<void> {
  if (isReplacedCopy(props)) return;
  blockMemberDeletion(props);
  if (props.deletionProtection)
    throwWithoutStackTrace(
      `cannot delete ${props.owner.cluster}, because it is protected from deletion. Set deletionProtection to false, ` +
        "run `pulumi up`, then destroy. If you only renamed its resource, give the resource " +
        `\`aliases: [{ name: "${props.owner.cluster}" }]\``,
    );
  const { logVolumesOfRemovedMembers, takeFinalBackup } = await loadRunner();
  const refusal = await takeFinalBackup(props);
  if (refusal) throwWithoutStackTrace(refusal);
  allowDeletingAllMembers(props);
  logVolumesOfRemovedMembers(props.owner.cluster, props.known);
}
