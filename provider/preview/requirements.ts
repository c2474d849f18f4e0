import type { dynamic } from "@pulumi/pulumi";
import type { RawProperties } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { unsupportedServerChanges, membersToRebuild, membersToResize } from "../document/servers";
import { volumeArgument, volumeOf } from "../document/volumes";
import { redactCheckFailure, hasUnknown } from "../document/unknowns";
import type { Before, Facts } from "../index";
import type { ClusterRequest, CheckFailures } from "./asked";
import {
  cannotRenameMessage,
  checkAccidentalRecreation,
  checkChangeEarly,
  checkRemovalOfUnguardedMembers,
} from "./before";
import { minimumMemory } from "./memory";
import { checkQuotas } from "./quota";
import { checkNovaAccess, validateNewCluster } from "./refusals";
import { checkCloudResources, type ResourceRequest } from "./supply";

interface RequirementsInputs extends ClusterRequest {
  document: RawProperties;
  facts: Facts;
  late?: unknown;
  before?: Before;
}

/**
 * Validates the new parts of a request before any cloud resource is created: added members, replaced members, and the
 * inputs of a new cluster, which the Cluster resource checks only after all servers exist.
 *
 * Accepted parts are not checked again. A cluster keeps working after its image is deleted, and resources that an
 * interrupted run already created need no further quota.
 */
export async function check(
  olds: Partial<ClusterRequest> | undefined,
  news: RequirementsInputs,
): Promise<dynamic.CheckResult> {
  const { document: _, facts: __, late: ___, before, ...request } = news;
  const refusal =
    before &&
    (checkComponentRename(olds, request, before) ??
      checkAccidentalRecreation(before) ??
      checkRemovalOfUnguardedMembers(before, olds ?? {}, request));
  if (refusal !== undefined) return refusalResult(request, refusal);
  const failures = await validateRequest(olds, news, request);
  if (failures.length > 0) return { inputs: request, failures: failures.map(redactCheckFailure) };
  const changeRefusal = before && (await checkChangeIfKnown(news, request, before));
  if (changeRefusal !== undefined) return refusalResult(request, changeRefusal);
  if (request.members.some((name) => !olds?.members?.includes(name)))
    warnAboutLocality(request, olds?.members === undefined);
  return { inputs: request, failures: [] };
}

const refusalResult = (request: ClusterRequest, reason: string): dynamic.CheckResult => ({
  inputs: request,
  failures: [{ property: "", reason }],
});

/** Refuses to rename a component that contains a cluster, because the cluster would be renamed too. */
const checkComponentRename = (
  olds: Partial<ClusterRequest> | undefined,
  { cluster }: ClusterRequest,
  before: Before,
): string | undefined =>
  olds?.cluster === undefined || olds.cluster === cluster
    ? undefined
    : cannotRenameMessage(before.resource, olds.cluster, cluster);

/** Returns the reason why the Cluster resource would refuse the change, if all the values that decide it are known. */
const checkChangeIfKnown = async (
  { document, late }: RequirementsInputs,
  request: ClusterRequest,
  before: Before,
): Promise<string | undefined> =>
  hasUnknown([before, request, document, late]) ? undefined : checkChangeEarly(before, request, document);

/** Validates a request on its own and as a change. If the change is allowed, also checks it against the cloud. */
async function validateRequest(
  olds: Partial<ClusterRequest> | undefined,
  news: RequirementsInputs,
  request: ClusterRequest,
): Promise<CheckFailures> {
  const { document, facts, late, before } = news;
  const isNew = olds?.members === undefined;
  const staying = request.members.filter((name) => olds?.members?.includes(name));
  const changeFailures = [
    ...checkIgnoredChanges(olds, request, staying, lastRunSucceededWith(before, staying)),
    ...checkVolumeTypeChange(olds, request),
  ];
  if (olds?.servers) changeFailures.push(...(await checkNovaAccess(olds.servers, request.servers, staying, document)));
  const failures = isNew ? [...validateNewCluster(document), ...changeFailures] : [...changeFailures];
  if (changeFailures.length > 0 || hasUnknown([request, facts, late])) return failures;

  const added = request.members.filter((name) => !staying.includes(name));
  const getsNewServer = (name: string) =>
    added.includes(name) || (request.replace?.includes(name) && !olds?.replace?.includes(name));
  const resources: ResourceRequest = {
    servers: request.servers,
    previousServers: olds?.servers,
    created: request.members.filter(getsNewServer),
    changed: olds?.servers ? resizedOrRebuilt(olds.servers, request.servers, staying) : [],
    facts,
    memory: minimumMemory(document, request.members, isNew),
  };
  if (isNew) failures.push(...checkNameCollision(request, facts));
  return [...failures, ...checkCloudResources(resources), ...checkQuotas(request, added, facts, olds)];
}

/** Returns the members whose servers get a different flavor or image. */
const resizedOrRebuilt = (
  was: ClusterRequest["servers"],
  desired: ClusterRequest["servers"],
  members: string[],
): string[] => [...membersToResize(was, desired, members), ...membersToRebuild(was, desired, members)];

export const create = async (request: ClusterRequest): Promise<dynamic.CreateResult> => ({
  id: request.cluster,
  outs: request,
});
export const update = async (_id: string, _olds: unknown, request: ClusterRequest): Promise<dynamic.UpdateResult> => ({
  outs: request,
});

/**
 * Rejects changes that the existing servers and volumes would silently ignore. The Cluster resource cannot always do
 * so: an interrupted run may have created servers before the cluster existed or knew of the new members. This check
 * does not know which resources exist, so it rejects every such change. If `isRunning` is true, the message does not
 * suggest destroying anything.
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
const lastRunSucceededWith = (before: Before | undefined, members: string[]): boolean => {
  const { status, members: joined = [] } = (before?.cluster ?? {}) as Partial<Outputs>;
  return (
    status !== undefined && status !== "failed" && members.every((member) => joined.some(({ name }) => name === member))
  );
};

/**
 * Rejects a new volume type for a member that was already in `replace`. Its server is not replaced again, so the volume
 * would be swapped under a running server.
 */
function checkVolumeTypeChange(
  olds: Partial<ClusterRequest> | undefined,
  { servers, replace = [] }: ClusterRequest,
): CheckFailures {
  if (!olds?.servers || hasUnknown(servers)) return [];
  const was = olds.servers;
  const alreadyReplaced = replace.filter(
    (name) => olds.replace?.includes(name) && volumeOf(was, name).type !== volumeOf(servers, name).type,
  );
  if (alreadyReplaced.length === 0) return [];
  return [
    {
      property: volumeArgument(servers, alreadyReplaced[0]!, "type"),
      reason:
        `cannot change without replacing the server, and \`replace\` already listed ${alreadyReplaced.join(", ")} in the last run. ` +
        "Name a different member in `replace`. " +
        `Alternatively, remove ${alreadyReplaced.join(", ")} from \`replace\`, run \`pulumi up\`, then restore the entry together with this change`,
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
 * Prints a warning about a strict `locality`, which cannot be checked in advance because users cannot see a cloud's
 * hosts. If Nova finds no host, the OpenStack provider reports only that the server is in ERROR. The line has no
 * `[cluster]` prefix, so that it is not mistaken for a plan step.
 */
function warnAboutLocality({ cluster, members, servers: { locality } }: ClusterRequest, isNew: boolean): void {
  const requirement = {
    "anti-affinity": `a separate host for each of its ${members.length} members`,
    affinity: `one host with capacity for all of its ${members.length} members`,
  }[locality ?? ""];
  if (requirement === undefined) return;
  const startOver = isNew ? `, or run \`pulumi destroy\` and start over with soft-${locality}` : "";
  console.log(
    `${cluster}: locality ${locality} needs ${requirement}, which only the cloud's administrators can verify. ` +
      'If a server ends up in ERROR and `openstack server show` reports "No valid host was found", ' +
      "ask for more hosts, then run `pulumi refresh` and `pulumi up`. " +
      `Alternatively, reduce \`members\`${startOver}`,
  );
}

/**
 * Rejects a new cluster whose name is already used by a cluster in another state, or in none. The keypair reveals this,
 * because keypair names are unique and server names are not.
 */
const checkNameCollision = ({ cluster }: ClusterRequest, { keyPair }: Facts): CheckFailures =>
  keyPair === undefined
    ? []
    : [
        {
          property: "name",
          reason:
            `cannot create the keypair ${keyPair}, because it already exists. ` +
            `It may belong to another cluster ${cluster} with the same project and stack names. Choose a different name. ` +
            `If nothing uses the keypair, delete it with \`openstack keypair delete ${keyPair}\``,
        },
      ];
