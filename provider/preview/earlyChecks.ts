import { runtime } from "@pulumi/pulumi";
import { changedProperties, type InputsForPlanning, type RawProperties } from "../document/changes";
import { validateClusterChange } from "./refusals";
import { checkForbiddenChange, canUpdateWithoutSsh, formatPlanRefusal, wasClusterRefreshed } from "./diff";
import { withObservedServers } from "./observedServers";
import { previewPlan } from "./previewPlan";
import type { PreviousStackState } from "../index";
import type { Outputs } from "../document/inputs";
import { entriesAfterRevision, allJournalEntries, interruptedRuns, type Journal } from "../document/journal";
import { lostMembersOf, requestedRegionOf } from "../document/regions";
import { withTuningVersion } from "../document/tuning";
import { toPlainJson } from "../document/unknowns";
import { requestedVolumeOf } from "../document/volumes";

/** The members and server settings that a cluster requests. They are known before any of its resources exists. */
interface EarlyRequest {
  cluster: string;
  members: string[];
  /** The members whose servers are to be replaced. */
  replace?: string[];
  servers: RawProperties;
}

/**
 * Returns an error message if a change to an existing cluster must be refused. It runs before Pulumi modifies any
 * server or volume.
 *
 * The Cluster resource makes the same checks, but Pulumi updates it last. With `--skip-preview`, the servers would
 * already have changed by then.
 */
export async function checkChangeBeforeProvisioning(
  before: PreviousStackState,
  request: EarlyRequest,
  document: RawProperties,
): Promise<string | undefined> {
  const olds = before.cluster as Outputs | undefined;
  if (olds?.status === undefined) return undefined;
  const renameRefusal = checkClusterName(before.resource, olds, request) ?? checkServerResourceNames(before, olds);
  if (renameRefusal !== undefined) return renameRefusal;
  const news = predictInputs(before, olds, request, document);
  // After a failed run, the engine compares against the inputs of the last successful run, which are unknown here.
  const [firstFailure] = olds.status !== "failed" ? await validateClusterChange(olds, news) : [];
  if (firstFailure) return `${firstFailure.property}: ${firstFailure.reason}`;
  const keys = changedProperties(olds, news);
  const forbidden = checkForbiddenChange(olds, news, keys) ?? checkReplaceAfterInterruption(olds, news, request);
  return forbidden ?? (wasClusterRefreshed(olds.owner.cluster) ? undefined : checkAgainstStoredState(olds, news, keys));
}

/**
 * Refuses to add a member to `replace` directly after an interrupted run. That run left the cluster in an unknown
 * state, and Pulumi would delete the member's server before the provider could observe the cluster.
 */
function checkReplaceAfterInterruption(
  olds: Outputs,
  news: RawProperties,
  { replace = [] }: EarlyRequest,
): string | undefined {
  const runs = interruptedRuns(olds, news);
  const added = replace.filter((name) => !runs.at(-1)?.replace?.includes(name));
  if (runs.length === 0 || added.length === 0) return undefined;
  return (
    `replace: cannot replace ${added.join(", ")}, because the last run was interrupted and the state of the other ` +
    "members is unknown. Run `pulumi up` without this change first"
  );
}

/**
 * Refuses to remove members that may hold data although the cluster's state does not list them. An interrupted run can
 * add such members.
 *
 * Only stacks from older releases need this check. They have no Journal resource to record the interrupted run, and no
 * MemberGuard resources to block the deletion of these members' servers.
 *
 * `registered` is what the previous run requested, and `request` is what this run requests.
 */
export function checkUnrecordedMemberRemoval(
  before: PreviousStackState,
  registered: Partial<EarlyRequest>,
  request: EarlyRequest,
): string | undefined {
  const { known } = (before.cluster ?? {}) as Partial<Outputs>;
  const { members = [], servers = {} } = registered;
  if (known === undefined || before.attached === undefined) return undefined;
  const added = members.filter(
    (name) => requestedVolumeOf(servers, name).size !== 0 && !known.some((old) => old.name === name),
  );
  const dropped = added.filter((name) => !request.members.includes(name));
  // The cluster's update begins only when all volumes are attached.
  if (dropped.length === 0 || !added.every((name) => before.attached!.includes(name))) return undefined;
  return (
    `members: cannot delete ${dropped.join(", ")}, because an interrupted run may have moved data there. ` +
    "Run `pulumi up` with the arguments of that run first, then remove the members"
  );
}

/** Plans the change from the member statuses stored in Pulumi's state. Returns the planner's refusal, if any. */
async function checkAgainstStoredState(
  olds: Outputs,
  news: RawProperties,
  keys: string[],
): Promise<string | undefined> {
  // A member may have recovered since the state was stored, so never block a run that only resumes or repairs.
  if (keys.length === 0 || canUpdateWithoutSsh(olds, news, keys)) return undefined;
  const { refused } = previewPlan(await withObservedServers(olds, news), news as unknown as InputsForPlanning);
  return refused && formatPlanRefusal(olds.owner.cluster, refused);
}

/** Refuses to rename a cluster, because Pulumi would create new servers and delete the existing ones. */
function checkClusterName(
  resource: string,
  { owner, members }: Outputs,
  { cluster }: EarlyRequest,
): string | undefined {
  if (owner.cluster === cluster) return undefined;
  return `${cannotRenameClusterMessage(resource, owner.cluster, cluster)}. The existing servers are ${members.map(({ name }) => name).join(", ")}`;
}

/** Returns the error message for an attempt to rename an existing cluster, with advice on the `aliases` option. */
export function cannotRenameClusterMessage(resource: string, previousName: string, cluster: string): string {
  const remedy = previousName === resource ? "Remove `aliases`" : `Set \`aliases: [{ name: "${previousName}" }]\``;
  return `name: cannot rename the cluster of ${resource} from ${previousName} to ${cluster}, because it would get new, empty servers. ${remedy}`;
}

/**
 * Refuses to create a cluster that is probably an existing one whose resource was renamed or moved without an alias.
 * Pulumi treats a resource with a different name or parent type as a new one.
 */
export function checkAccidentalRecreation({
  resource,
  cluster,
  elsewhere,
  dropped,
}: PreviousStackState): string | undefined {
  if (dropped !== undefined)
    return (
      `name: cannot create ${resource}, because the protected cluster ${dropped} is missing from the program or is declared much later. ` +
      `If you renamed ${dropped} to ${resource}, give ${resource} \`aliases: [{ name: "${dropped}" }]\`. ` +
      `If ${resource} is a different cluster, declare ${dropped} before it; in Python, Go or YAML, add ${dropped} to its \`dependsOn\`. ` +
      `To delete ${dropped}, set its deletionProtection to false and run \`pulumi up\` before you remove it`
    );
  if (cluster === undefined || elsewhere === undefined) return undefined;
  const { owner, members } = cluster as Outputs;
  return (
    `name: cannot create ${owner.cluster}, because the stack has a cluster of that name under a different parent, ` +
    `with the servers ${members.map(({ name }) => name).join(", ")}. ` +
    `If you moved it, set \`aliases: ["${elsewhere}"]\`. If this is a different cluster, choose a different name`
  );
}

/**
 * Refuses to continue if Pulumi's state lists the members' servers under unexpected resource names. This happens after
 * an interrupted rename, and Pulumi would then create duplicate servers.
 */
function checkServerResourceNames({ servers }: PreviousStackState, { owner, members }: Outputs): string | undefined {
  const misnamed = members
    .map(({ name, server }) => servers[server] ?? name)
    .filter((name, index) => name !== members[index]!.name);
  const [first] = misnamed;
  if (first === undefined) return undefined;
  const sedScript = `s/(::|")${first.replace(/(-\d+)+$/, "")}(["-])/\\1${owner.cluster}\\2/g`;
  return (
    `name: cannot update ${owner.cluster}, because an interrupted rename left its servers in the state as ` +
    `${misnamed.join(", ")}, and Pulumi would create duplicates. ` +
    `Restore their names with \`pulumi stack export | sed -E '${sedScript}' | pulumi stack import\``
  );
}

/** Predicts the inputs of the Cluster resource. Servers and volumes that do not exist yet get unknown values. */
function predictInputs(
  { servers, volumes, journal }: PreviousStackState,
  olds: Outputs,
  request: EarlyRequest,
  document: RawProperties,
): RawProperties {
  const { unknownValue: unknown } = runtime;
  const { endpoint } = document as Outputs;
  const newlyReplaced = (request.replace ?? []).filter((name) => !olds.replace?.includes(name));
  const { names: lost = [] } = lostMembersOf({ ...document, servers: request.servers }) ?? {};
  const predictMember = (name: string) => {
    // `known` includes members that are being removed, because a failed scale-in may be reverted.
    const old = olds.known.find((each) => each.name === name);
    if (!old) return { name, address: unknown, server: unknown, volume: unknown };
    const isNew = newlyReplaced.includes(name) || servers[old.server] === undefined;
    if (!isNew) return old;
    const isLost = old.volume !== "" && !volumes.includes(old.volume);
    return { ...old, server: unknown, ...(isLost && { volume: unknown }) };
  };
  const members = request.members
    .filter((name) => !lost.includes(name))
    .map((name) => ({ ...predictMember(name), region: requestedRegionOf(request.servers, name) }));
  const addressOf = (name: string) =>
    olds.known.find((each) => each.name === name)?.address ?? olds.lostAddresses?.[name] ?? unknown;
  return toPlainJson({
    ...document,
    owner: olds.owner,
    options: withTuningVersion((document as Outputs).options, olds.options),
    rootPassword: document.rootPassword ?? olds.rootPassword,
    members,
    servers: request.servers,
    endpointAddress: endpoint && (endpoint.address ?? olds.endpointAddress ?? unknown),
    lostAddresses: lost.length === 0 ? undefined : Object.fromEntries(lost.map((name) => [name, addressOf(name)])),
    unfinished: journal && entriesAfterRevision(olds.revision, allJournalEntries(journal as Journal)),
  });
}
