import type { dynamic } from "@pulumi/pulumi";
import { changedProperties, type ClusterDocument, type RawProperties } from "./document/changes";
import { outputsSchema, parseOrThrow, type Inputs, type Outputs } from "./document/inputs";
import { afterInterruption, interruptedRuns } from "./document/journal";
import { isUnknown, toPlainJson } from "./document/unknowns";
import { errorMessage } from "./errors";
import { keepAllMembers, releaseAllMembers, releaseOtherMembers } from "./guards";
import type { ApprovedPlan } from "./planning/approval";
import type { Member } from "./planning/spec";
import { check as checkDocument } from "./preview/check";
import { diff as diffDocument, needsNoMemberAccess, recordRefresh, throwRefusal } from "./preview/diff";
import { previewPlan } from "./preview/previewPlan";
import { statusAfterRefresh } from "./preview/health";
import { check as checkRequired } from "./preview/requirements";
import { creationSteps } from "./preview/storedPlan";
import { allowReplacements, countReplacement } from "./replacements";

export { createGuard, removeGuard, removeJournal, updateGuard } from "./guards";
export { check as checkJournal, create as createJournal, update as updateJournal } from "./preview/journal";
export { create as createRequirements, update as updateRequirements } from "./preview/requirements";

/** Loads the code that connects to members. A preview does not need it. */
const loadRunner = () => import("./run");

export const checkRequirements: typeof checkRequired = (olds, news) => {
  allowReplacements(news.document as ClusterDocument, news.replace, news.before);
  return checkRequired(olds, news);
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
 * Checks whether these outputs belong to the leftover copy of a replaced `Cluster` resource. Such a copy has the same
 * servers as the current resource, but a different CA. Deleting the copy must not affect the cluster.
 *
 * `check` refuses replacements, so only a state from an earlier release can contain such a copy.
 */
function isReplacedCopy({ members, authority }: Partial<Outputs>): boolean {
  if (!members || !authority) return false;
  const certificate = certificates.get(serverIdsKey(members));
  return certificate !== undefined && certificate !== authority.certificate;
}

export function check(olds: RawProperties | undefined, news: RawProperties): Promise<dynamic.CheckResult> {
  recordCertificate((olds ?? {}) as Partial<Inputs>);
  keepAllMembers(news as ClusterDocument);
  return checkDocument(olds, news);
}

export async function diff(id: string, olds: Outputs, news: RawProperties): Promise<dynamic.DiffResult> {
  if (isUnknown(news.members)) countReplacement(olds);
  const result = await diffDocument(id, olds, news);
  // A run may have been killed after the cluster released a member and before Pulumi deleted its server.
  if (interruptedRuns(olds, news).length === 0) releaseOtherMembers(olds);
  return result;
}

export async function create(news: RawProperties): Promise<dynamic.CreateResult> {
  const resuming = interruptedRuns(undefined, news).length > 0;
  const { converge } = await loadRunner();
  const outs = await converge(news, { steps: creationSteps(news as ClusterDocument), resuming });
  recordCertificate(news as Partial<Inputs>);
  releaseOtherMembers(outs as Outputs);
  return { id: (news as ClusterDocument).owner.cluster, outs };
}

export async function update(_id: string, olds: Outputs, news: RawProperties): Promise<dynamic.UpdateResult> {
  const { converge, pauseRecovery } = await loadRunner();
  const outs = needsNoMemberAccess(olds, news, changedProperties(olds, news))
    ? storeArguments(olds, news)
    : await converge(news, approvedSteps(olds, news), olds);
  // An interrupted run may have ended the previous maintenance.
  const wasPaused = olds.maintenance === true && interruptedRuns(olds, news).length === 0;
  if (news.maintenance === true && !wasPaused) await pauseRecovery(outs as Outputs);
  releaseOtherMembers(outs as Outputs);
  return { outs };
}

const approvedSteps = (olds: Outputs, news: RawProperties): ApprovedPlan => ({
  steps: previewPlan(olds, news as ClusterDocument).steps,
  resuming: interruptedRuns(olds, news).length > 0,
});

/**
 * Returns the outputs of an update that only stores new arguments and changes no member. The outputs also record what
 * interrupted runs may have changed, such as added members and SSH keys.
 */
const storeArguments = (olds: Outputs, news: RawProperties): RawProperties =>
  toPlainJson({
    ...afterInterruption(olds, interruptedRuns(olds, news), (news as ClusterDocument).members),
    login: undefined,
    ...Object.fromEntries(changedProperties(olds, news).map((key) => [key, undefined])),
    ...news,
    unfinished: undefined,
  });

/**
 * Observes the members for `pulumi refresh`. It never throws, and an unreachable member keeps its last observed status.
 */
export async function read(id: string, props: Outputs): Promise<dynamic.ReadResult> {
  recordRefresh(id);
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
 * Deletes a `Cluster` resource. It does not connect to the members or drain them, because their servers are deleted
 * too.
 */
export async function remove(_id: string, props: Outputs): Promise<void> {
  if (isReplacedCopy(props)) return;
  keepAllMembers(props);
  if (props.deletionProtection)
    throwRefusal(
      `cannot delete ${props.owner.cluster}, because it is protected from deletion. Set deletionProtection to false, ` +
        "run `pulumi up`, then destroy. If you only renamed its resource, give the resource " +
        `\`aliases: [{ name: "${props.owner.cluster}" }]\``,
    );
  releaseAllMembers(props);
  const { logKeptVolumes } = await loadRunner();
  logKeptVolumes(props.owner.cluster, props.known);
}
