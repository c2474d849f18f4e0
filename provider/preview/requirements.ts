import type { dynamic } from "@pulumi/pulumi";
import type { Outputs } from "../document/inputs";
import { unsupportedServerChanges } from "../document/servers";
import { volumeArgumentName, requestedVolumeOf } from "../document/volumes";
import { redactCheckFailure, hasUnknown } from "../document/unknowns";
import type { PreviousStackState } from "../index";
import type { ClusterRequest, CheckFailures, RequirementsInputs } from "./clusterRequest";
import {
  cannotRenameClusterMessage,
  checkAccidentalRecreation,
  checkChangeBeforeProvisioning,
  checkUnrecordedMemberRemoval,
} from "./earlyChecks";
import { checkNovaCredentialsForChange, validateNewCluster } from "./refusals";
import { checkAddressPairsAllowed } from "./addressPairs";
import { checkLostRegions, checkMembersKeepRegions, checkReturningMembers } from "./regions";
import { checkAgainstRegions } from "./cloudChecks";

/**
 * Implements Pulumi's `check` for the Requirements resource, which validates a cluster's arguments before any cloud
 * resource is created. The Cluster resource would find the same errors only after all servers exist.
 *
 * The checks cover new clusters, added members and replaced members. They skip anything that passed in an earlier run.
 * For example, a cluster keeps working after its image is deleted, and servers that an interrupted run created need no
 * further quota.
 */
export async function checkRequirementsInputs(
  olds: Partial<ClusterRequest> | undefined,
  news: RequirementsInputs,
): Promise<dynamic.CheckResult> {
  const { document: _, facts: __, late: ___, before, ...requested } = news;
  const request = withReplacementTriggers(olds, requested);
  const refusal =
    before &&
    (checkComponentRename(olds, request, before) ??
      checkAccidentalRecreation(before) ??
      checkUnrecordedMemberRemoval(before, olds ?? {}, request));
  if (refusal !== undefined) return refusalResult(request, refusal);
  const failures = await validateRequest(olds, news, request);
  if (failures.length > 0) return { inputs: request, failures: failures.map(redactCheckFailure) };
  const changeRefusal = before && (await checkChangeIfKnown(news, request, before));
  if (changeRefusal !== undefined) return refusalResult(request, changeRefusal);
  if (request.members.some((name) => !olds?.members?.includes(name)))
    warnAboutLocality(request, olds?.members === undefined);
  return { inputs: request, failures: [] };
}

/**
 * Adds `replacing`: the members that are new in `replace`, and those that an earlier run put there. A member is missing
 * only if an older release, which triggered the replacement in another way, has already seen it in `replace`.
 */
function withReplacementTriggers(olds: Partial<ClusterRequest> | undefined, request: ClusterRequest): ClusterRequest {
  const replacing = request.replace?.filter((name) => !olds?.replace?.includes(name) || olds.replacing?.includes(name));
  return replacing?.length ? { ...request, replacing } : request;
}

const refusalResult = (request: ClusterRequest, reason: string): dynamic.CheckResult => ({
  inputs: request,
  failures: [{ property: "", reason }],
});

/** Refuses a change of the cluster's name. Renaming a parent component of the cluster can cause such a change. */
const checkComponentRename = (
  olds: Partial<ClusterRequest> | undefined,
  { cluster }: ClusterRequest,
  before: PreviousStackState,
): string | undefined =>
  olds?.cluster === undefined || olds.cluster === cluster
    ? undefined
    : cannotRenameClusterMessage(before.resource, olds.cluster, cluster);

/**
 * Returns the error with which the Cluster resource would later refuse this change, if any. The check is skipped while
 * any input is still unknown.
 */
const checkChangeIfKnown = async (
  { document, late }: RequirementsInputs,
  request: ClusterRequest,
  before: PreviousStackState,
): Promise<string | undefined> =>
  hasUnknown([before, request, document, late]) ? undefined : checkChangeBeforeProvisioning(before, request, document);

/**
 * Validates the requested servers and their change from the previous request. If the change is allowed, also checks
 * that the cloud has the requested resources and enough quota.
 */
async function validateRequest(
  olds: Partial<ClusterRequest> | undefined,
  news: RequirementsInputs,
  request: ClusterRequest,
): Promise<CheckFailures> {
  const { document, before } = news;
  const isNew = olds?.members === undefined;
  const staying = request.members.filter((name) => olds?.members?.includes(name));
  const regionFailures = [
    ...checkMembersKeepRegions(olds, request, before),
    ...checkLostRegions(olds, request, news),
    ...checkReturningMembers(olds, request, before),
  ];
  if (regionFailures.length > 0) return regionFailures;
  const changeFailures = [
    ...checkIgnoredChanges(olds, request, staying, lastRunSucceededWith(before, staying)),
    ...checkVolumeTypeChange(olds, request),
  ];
  if (olds?.servers)
    changeFailures.push(...(await checkNovaCredentialsForChange(olds.servers, request.servers, staying, document)));
  const failures = isNew ? [...validateNewCluster(document), ...changeFailures] : [...changeFailures];
  if (changeFailures.length > 0) return failures;
  return [...failures, ...(await checkAgainstRegions(olds, news, request)), ...(await checkAddressPairsAllowed(news))];
}

export const createRequirementsResource = async (request: ClusterRequest): Promise<dynamic.CreateResult> => ({
  id: request.cluster,
  outs: request,
});
export const updateRequirementsResource = async (
  _id: string,
  _olds: unknown,
  request: ClusterRequest,
): Promise<dynamic.UpdateResult> => ({
  outs: request,
});

/**
 * Rejects changes to arguments that take effect only when a server or volume is created. Existing servers and volumes
 * would silently ignore such a change.
 *
 * Every server that the previous run requested is assumed to exist. The Cluster resource checks only the servers in its
 * state, so it would miss those that an interrupted run created.
 *
 * `isRunning` means that the cluster is in service. The error message then does not suggest destroying it.
 */
function checkIgnoredChanges(
  olds: Partial<ClusterRequest> | undefined,
  { servers }: ClusterRequest,
  staying: string[],
  isRunning: boolean,
): CheckFailures {
  if (!olds?.servers) return [];
  return unsupportedServerChanges(olds.servers, servers, staying).map(({ argument, was, why }) => {
    const sentences = [
      `the existing resources were created ${describeOriginalValue(was)}, and changing it ${why}. Revert the change`,
    ];
    if (!isRunning) sentences.push(`If the cluster has never been created successfully, ${recreateAdvice(argument)}`);
    return { property: argument, reason: sentences.join(". ") };
  });
}

const recreateAdvice = (argument: string): string =>
  [
    "you can instead recreate everything with `pulumi destroy`, then `pulumi up`",
    argument === "memberOverrides" &&
      "If the member has never joined, you can recreate only that member: remove it, run `pulumi up`, then add it again",
  ]
    .filter(Boolean)
    .join(". ");

/**
 * Returns whether the last run succeeded and included all of these members. If so, error messages must not suggest
 * destroying resources.
 */
const lastRunSucceededWith = (before: PreviousStackState | undefined, members: string[]): boolean => {
  const { status, members: joined = [] } = (before?.cluster ?? {}) as Partial<Outputs>;
  return (
    status !== undefined && status !== "failed" && members.every((member) => joined.some(({ name }) => name === member))
  );
};

/**
 * Rejects a new volume type for a member that has stayed in `replace` since the previous run. Pulumi would not replace
 * that member's server again. It would replace only the volume, while the server is running.
 */
function checkVolumeTypeChange(
  olds: Partial<ClusterRequest> | undefined,
  { servers, replace = [] }: ClusterRequest,
): CheckFailures {
  if (!olds?.servers || hasUnknown(servers)) return [];
  const was = olds.servers;
  const alreadyReplaced = replace.filter(
    (name) =>
      olds.replace?.includes(name) && requestedVolumeOf(was, name).type !== requestedVolumeOf(servers, name).type,
  );
  if (alreadyReplaced.length === 0) return [];
  return [
    {
      property: volumeArgumentName(servers, alreadyReplaced[0]!, "type"),
      reason:
        `cannot be changed for ${alreadyReplaced.join(", ")}, because a new volume type needs a new server. ` +
        "A member that stays in `replace` from the last run is not replaced again. " +
        "Name a different member in `replace`. " +
        "To replace the same member again, first run `pulumi up` without its entry and without this change",
    },
  ];
}

/** Describes the value that a resource was created with, for an error message. Long values are omitted. */
function describeOriginalValue(value: unknown): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) return "without it";
  return text.length <= 80 ? `with ${text}` : "with a different value";
}

/**
 * Warns that a strict `locality` policy may fail for lack of hosts. This cannot be checked in advance, because only
 * administrators can see a cloud's hosts. If Nova finds no host, the OpenStack provider reports only that the server is
 * in ERROR.
 */
function warnAboutLocality({ cluster, members, servers: { locality } }: ClusterRequest, isNew: boolean): void {
  const requirement = {
    "anti-affinity": `a separate host for each of its ${members.length} members`,
    affinity: `one host with capacity for all of its ${members.length} members`,
  }[locality ?? ""];
  if (requirement === undefined) return;
  const startOver = isNew ? `, or run \`pulumi destroy\` and start over with soft-${locality}` : "";
  // The line has no `[cluster]` prefix, so that it is not mistaken for a plan step.
  console.log(
    `${cluster}: locality ${locality} needs ${requirement}, which only the cloud's administrators can verify. ` +
      'If a server ends up in ERROR and `openstack server show` reports "No valid host was found", ' +
      "ask for more hosts, then run `pulumi refresh` and `pulumi up`. " +
      `Alternatively, reduce \`members\`${startOver}`,
  );
}
