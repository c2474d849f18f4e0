import { isDeepStrictEqual } from "node:util";
import type { dynamic } from "@pulumi/pulumi";
import { resolveCredentials } from "../cloud/credentials";
import { missingCredentialsAdvice } from "../cloud/serverUpdater";
import type { OpenStackProviderSettings } from "../cloud/settings";
import { datastoreByName } from "../datastores";
import {
  isPropertyUnchanged,
  hasUnknownMembers,
  type InputsForPlanning,
  type RawProperties,
} from "../document/changes";
import { validationFailuresOf, inputsSchema } from "../document/inputs";
import { changedPlacementArguments, adviceOnMovingMembers } from "../document/placement";
import { unsupportedServerChanges, membersToRebuild, membersToResize } from "../document/servers";
import { hasUnknown } from "../document/unknowns";
import { errorMessage } from "../errors";
import { memberNamesOf } from "../planning/spec";
import { defaultCaNames, checkCaListChange } from "../security/authorities";
import { isSshKeyChanging } from "../security/sshKeys";
import { validateAddOnArguments } from "./addOns";
import { validateBackupArguments } from "./backups";
import { checkMisspeltSettings } from "./unknownSettings";
import { toUserArgumentName, failuresWithArgumentNames } from "./messages";

type Failures = dynamic.CheckFailure[];

/** Validates the inputs of a new cluster: their schemas, the names of database settings, and the passwords. */
export const validateNewCluster = (document: RawProperties): Failures =>
  failuresWithArgumentNames(document, [
    ...schemaFailures(document),
    ...checkMisspeltSettings(document),
    ...checkRepeatedPasswords(document),
  ]);

/**
 * Validates a cluster's inputs, and checks that the change from the previous inputs is supported. The current state of
 * the members is not considered.
 */
export async function validateClusterChange(before: RawProperties | undefined, news: RawProperties): Promise<Failures> {
  const problems = [
    ...schemaFailures(news).filter((each) => !isPreexisting(before, news, each)),
    ...checkMisspeltSettings(news, before),
    ...checkRepeatedPasswords(news),
    ...checkMaxUnavailable(news as InputsForPlanning),
  ];
  if (before) problems.push(...(await checkUnsupportedChanges(before, news)));
  return failuresWithArgumentNames(news, problems);
}

/**
 * Returns the validation failures of inputs that have not changed. They are only warnings, because a rule added in a
 * new release must not break `pulumi up` for an existing cluster.
 */
export const preexistingValidationFailures = (before: RawProperties | undefined, news: RawProperties): Failures =>
  schemaFailures(news).filter((each) => isPreexisting(before, news, each));

const isPreexisting = (
  before: RawProperties | undefined,
  news: RawProperties,
  { property }: dynamic.CheckFailure,
): boolean => before !== undefined && isPropertyUnchanged(before, news, property.split(".")[0]!);

/** Validates the inputs against their schemas. Values that are still unknown are validated later. */
function schemaFailures(news: RawProperties): Failures {
  const schemas = {
    options: datastoreByName(news.datastore as string).options.schema,
    access: inputsSchema.shape.access,
    rootPassword: inputsSchema.shape.rootPassword,
    formerPasswords: inputsSchema.shape.formerPasswords,
  };
  const failures = Object.entries(schemas).flatMap(([part, schema]) => {
    // An omitted password is generated, or kept from the previous run.
    if (hasUnknown(news[part]) || (part === "rootPassword" && news[part] === undefined)) return [];
    return validationFailuresOf(schema, news[part]).map(({ property, reason: why }) => ({
      property: [part, property].filter(Boolean).join("."),
      reason: why,
    }));
  });
  return [...failures, ...validateBackupArguments(news), ...validateAddOnArguments(news)];
}

/** Rejects a password that appears more than once across `rootPassword` and `formerPasswords`. */
function checkRepeatedPasswords(document: RawProperties): Failures {
  // Unchanged inputs get no exemption, because every release has enforced this rule.
  const { rootPassword, formerPasswords } = document;
  if (!Array.isArray(formerPasswords) || hasUnknown([rootPassword, formerPasswords])) return [];
  const isRepeated = formerPasswords.some((each, index) =>
    [rootPassword, ...formerPasswords.slice(0, index)].includes(each),
  );
  if (!isRepeated) return [];
  const passwordArgument = toUserArgumentName(document, "rootPassword");
  return [
    {
      property: "formerPasswords",
      reason: `must not repeat a password or include the current ${passwordArgument}. Remove the duplicate`,
    },
  ];
}

/** Rejects a `maxUnavailable` so high that one more failure would make the cluster lose its quorum. */
function checkMaxUnavailable(news: InputsForPlanning): Failures {
  const { maxUnavailable = 1 } = news.rollout ?? {};
  if (maxUnavailable === 1 || hasUnknownMembers(news as unknown as RawProperties)) return [];
  const { most, because } = datastoreByName(news.datastore).disruption.maxUnavailable(memberNamesOf(news));
  if (maxUnavailable <= most) return [];
  return [
    {
      property: "rollout",
      reason: `maxUnavailable must be at most ${most}, but is ${maxUnavailable}: ${because}`,
    },
  ];
}

/** Returns a failure for each changed argument that an existing cluster cannot apply, so that none is ignored. */
async function checkUnsupportedChanges(olds: RawProperties, news: RawProperties): Promise<Failures> {
  const [previous, desired] = [olds, news] as unknown as [InputsForPlanning, InputsForPlanning];
  const staying = memberNamesOf(previous).filter(
    (name) => hasUnknownMembers(news) || memberNamesOf(desired).includes(name),
  );
  const authoritiesError = checkCaListChange(
    previous.authorities ?? defaultCaNames,
    desired.authorities ?? defaultCaNames,
  );
  const problems: Failures = [];
  if (authoritiesError !== undefined) problems.push({ property: "authorities", reason: authoritiesError });
  for (const { argument: property, why } of unsupportedServerChanges(
    previous.servers as RawProperties,
    desired.servers as RawProperties,
    staying,
  ))
    problems.push({ property, reason: `changing ${property} on an existing cluster ${why}. Revert the change` });
  problems.push(
    ...(await checkNovaCredentialsForChange(
      previous.servers as RawProperties,
      desired.servers as RawProperties,
      staying,
      news,
    )),
  );
  if (!isDeepStrictEqual(olds.owner, news.owner) && !hasUnknown(news.owner)) {
    const remedy = `Give the resource \`aliases: [{ name: "${previous.owner.cluster}" }]\``;
    problems.push({
      property: "name",
      reason: `cannot rename a cluster. ${remedy}`,
    });
  }
  return problems;
}

/**
 * Rejects a change of availability zones or volume types if no member is newly listed in `replace`. A member moves only
 * when its server is replaced, so the change alone would have no effect.
 */
export function checkPlacementChange(
  olds: RawProperties,
  news: RawProperties,
  pending: Record<string, string>,
): Failures {
  if (hasUnknownMembers(news)) return [];
  const [previous, desired] = [olds, news] as unknown as [InputsForPlanning, InputsForPlanning];
  const staying = memberNamesOf(desired).filter((name) => memberNamesOf(previous).includes(name));
  const [property] = changedPlacementArguments(previous.servers, desired.servers, staying);
  const replacesOne = desired.replace?.some((name) => !previous.replace?.includes(name));
  if (property === undefined || Object.keys(pending).length === 0 || replacesOne) return [];
  const list = Object.entries(pending)
    .map(([name, move]) => `${name} (${move})`)
    .join(", ");
  const reason =
    `cannot move members automatically, because they must be replaced one at a time: ${list}. ` +
    `Keep this change and ${adviceOnMovingMembers}, or revert the change`;
  return failuresWithArgumentNames(news, [{ property, reason }]);
}

/** Rejects a change of flavor, image or SSH key if there are no credentials for Nova. It does not contact Nova. */
export async function checkNovaCredentialsForChange(
  previous: RawProperties,
  desired: RawProperties,
  staying: string[],
  { cloud, login }: RawProperties,
): Promise<Failures> {
  const changes = Object.entries({
    flavor: membersToResize(previous, desired, staying),
    image: membersToRebuild(previous, desired, staying),
    "access.privateKey": isSshKeyChanging({ servers: previous }, { servers: desired }) ? staying : [],
  }).filter(([, members]) => members.length > 0);
  if (changes.length === 0 || hasUnknown([cloud, login])) return [];
  const failuresFor = (why: string) =>
    changes.map(([property, members]) => ({
      property,
      reason: `cannot be changed for ${members.join(", ")} without access to Nova: ${why}. Otherwise, revert the change`,
    }));
  try {
    return (await resolveCredentials(cloud as string | undefined, login as OpenStackProviderSettings | undefined))
      ? []
      : failuresFor(missingCredentialsAdvice);
  } catch (error) {
    return failuresFor(errorMessage(error));
  }
}

/** Rejects `maintenance: true` and `state: "stopped"` for a new cluster. Both need an existing cluster. */
export const checkNewClusterStartsRunning = (news: RawProperties): Failures =>
  Object.entries({ maintenance: true, state: "stopped" })
    .filter(([property, value]) => news[property] === value)
    .map(([property]) => ({ property, reason: "cannot be set on a new cluster. Omit it until the cluster exists" }));
