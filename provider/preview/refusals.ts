import { isDeepStrictEqual } from "node:util";
import type { dynamic } from "@pulumi/pulumi";
import { credentials } from "../cloud/credentials";
import { noCloud } from "../cloud/machines";
import type { Settings } from "../cloud/settings";
import { byName } from "../datastores";
import { unchanged, unknownMembers, type Document, type Raw } from "../document/changes";
import { failures, inputs } from "../document/inputs";
import { movedArguments, oneByOne } from "../document/moves";
import { changedServers, rebuilt, resized } from "../document/servers";
import { hasUnknown } from "../document/unknowns";
import { reason } from "../errors";
import { names } from "../planning/spec";
import { defaultAuthorities, wrongStep } from "../security/authorities";
import { changesKey } from "../security/keys";
import { misspelt } from "./unknownSettings";
import { argument, byArgument } from "./words";

type Failures = dynamic.CheckFailure[];

/** Validates the inputs of a new cluster, as far as each can be checked on its own. */
export const wrongArguments = (document: Raw): Failures =>
  byArgument(document, [...schemaFailures(document), ...misspelt(document), ...checkRepeatedPasswords(document)]);

/** Validates a cluster's inputs and their change from the previous inputs, without using the members' state. */
export async function wrongChange(before: Raw | undefined, news: Raw): Promise<Failures> {
  const problems = [
    ...schemaFailures(news).filter((each) => !isPreexisting(before, news, each)),
    ...misspelt(news, before),
    ...checkRepeatedPasswords(news),
    ...checkMaxUnavailable(news as Document),
  ];
  if (before) problems.push(...(await checkUnsupportedChanges(before, news)));
  return byArgument(news, problems);
}

/**
 * Returns the validation failures of inputs that have not changed. They are only warnings, because a rule added in a
 * new release must not break `pulumi up` for an existing cluster.
 */
export const wrongBefore = (before: Raw | undefined, news: Raw): Failures =>
  schemaFailures(news).filter((each) => isPreexisting(before, news, each));

const isPreexisting = (before: Raw | undefined, news: Raw, { property }: dynamic.CheckFailure): boolean =>
  before !== undefined && unchanged(before, news, property.split(".")[0]!);

/** Validates the inputs against their schemas. Values that are still unknown are validated later. */
function schemaFailures(news: Raw): Failures {
  const schemas = {
    options: byName(news.datastore as string).options.schema,
    access: inputs.shape.access,
    rootPassword: inputs.shape.rootPassword,
    formerPasswords: inputs.shape.formerPasswords,
  };
  return Object.entries(schemas).flatMap(([part, schema]) => {
    // An omitted password is generated, or kept from the previous run.
    if (hasUnknown(news[part]) || (part === "rootPassword" && news[part] === undefined)) return [];
    return failures(schema, news[part]).map(({ property, reason: why }) => ({
      property: [part, property].filter(Boolean).join("."),
      reason: why,
    }));
  });
}

/** Rejects a password that is listed twice. The rule has always applied, so existing clusters need no exemption. */
function checkRepeatedPasswords(document: Raw): Failures {
  const { rootPassword, formerPasswords } = document;
  if (!Array.isArray(formerPasswords) || hasUnknown([rootPassword, formerPasswords])) return [];
  const isRepeated = formerPasswords.some((each, index) =>
    [rootPassword, ...formerPasswords.slice(0, index)].includes(each),
  );
  if (!isRepeated) return [];
  const passwordArgument = argument(document, "rootPassword");
  return [
    {
      property: "formerPasswords",
      reason: `must not repeat a password or include the current ${passwordArgument}. Remove the duplicate`,
    },
  ];
}

/** Rejects a `maxUnavailable` so high that one more failure would make the cluster lose its quorum. */
function checkMaxUnavailable(news: Document): Failures {
  const { maxUnavailable = 1 } = news.rollout ?? {};
  if (maxUnavailable === 1 || unknownMembers(news as unknown as Raw)) return [];
  const { most, because } = byName(news.datastore).disruption.maxUnavailable(names(news));
  if (maxUnavailable <= most) return [];
  return [
    {
      property: "rollout",
      reason: `maxUnavailable must be at most ${most}, but is ${maxUnavailable}: ${because}`,
    },
  ];
}

/** Rejects changes that are not supported on an existing cluster. Each is reported by name, never silently ignored. */
async function checkUnsupportedChanges(olds: Raw, news: Raw): Promise<Failures> {
  const [previous, desired] = [olds, news] as unknown as [Document, Document];
  const staying = names(previous).filter((name) => unknownMembers(news) || names(desired).includes(name));
  const authoritiesError = wrongStep(
    previous.authorities ?? defaultAuthorities,
    desired.authorities ?? defaultAuthorities,
  );
  const problems: Failures = [];
  if (authoritiesError !== undefined) problems.push({ property: "authorities", reason: authoritiesError });
  for (const { argument: property, why } of changedServers(previous.servers as Raw, desired.servers as Raw, staying))
    problems.push({ property, reason: `changing ${property} on an existing cluster ${why}. Revert the change` });
  problems.push(...(await unreachableNova(previous.servers as Raw, desired.servers as Raw, staying, news)));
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
 * Rejects a change of zones or volume types that would move no member. A member moves only when it is replaced, and
 * members are replaced one at a time.
 */
export function unmoved(olds: Raw, news: Raw, pending: Record<string, string>): Failures {
  if (unknownMembers(news)) return [];
  const [previous, desired] = [olds, news] as unknown as [Document, Document];
  const staying = names(desired).filter((name) => names(previous).includes(name));
  const [property] = movedArguments(previous.servers, desired.servers, staying);
  const replacesOne = desired.replace?.some((name) => !previous.replace?.includes(name));
  if (property === undefined || Object.keys(pending).length === 0 || replacesOne) return [];
  const list = Object.entries(pending)
    .map(([name, move]) => `${name} (${move})`)
    .join(", ");
  const reason =
    `cannot move members automatically, because they must be replaced one at a time: ${list}. ` +
    `Keep this change and ${oneByOne}, or revert the change`;
  return byArgument(news, [{ property, reason }]);
}

/** Rejects a change of flavor, image or SSH key if there are no credentials for Nova. It does not contact Nova. */
export async function unreachableNova(
  previous: Raw,
  desired: Raw,
  staying: string[],
  { cloud, login }: Raw,
): Promise<Failures> {
  const changes = Object.entries({
    flavor: resized(previous, desired, staying),
    image: rebuilt(previous, desired, staying),
    "access.privateKey": changesKey({ servers: previous }, { servers: desired }) ? staying : [],
  }).filter(([, members]) => members.length > 0);
  if (changes.length === 0 || hasUnknown([cloud, login])) return [];
  const failuresFor = (why: string) =>
    changes.map(([property, members]) => ({
      property,
      reason: `cannot be changed for ${members.join(", ")} without access to Nova: ${why}. Otherwise, revert the change`,
    }));
  try {
    return (await credentials(cloud as string | undefined, login as Settings | undefined)) ? [] : failuresFor(noCloud);
  } catch (error) {
    return failuresFor(reason(error));
  }
}

/** Rejects the arguments that apply only to an existing cluster. */
export const tooEarly = (news: Raw): Failures =>
  Object.entries({ maintenance: true, state: "stopped" })
    .filter(([property, value]) => news[property] === value)
    .map(([property]) => ({ property, reason: "cannot be set on a new cluster. Omit it until the cluster exists" }));
