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

type Wrong = dynamic.CheckFailure[];

/** Validates the inputs of a new cluster, as far as each can be checked on its own. */
export const wrongArguments = (document: Raw): Wrong =>
  byArgument(document, [...wrongParts(document), ...misspelt(document), ...repeatedPasswords(document)]);

/** Validates a cluster's inputs and their change from the previous inputs, without using the members' state. */
export async function wrongChange(before: Raw | undefined, news: Raw): Promise<Wrong> {
  const wrong = [
    ...wrongParts(news).filter((each) => !hasAlready(before, news, each)),
    ...misspelt(news, before),
    ...repeatedPasswords(news),
    ...tooManyAway(news as Document),
  ];
  if (before) wrong.push(...(await impossibleChanges(before, news)));
  return byArgument(news, wrong);
}

/**
 * Returns the validation failures of inputs that have not changed. They are only warnings, because a rule added in a
 * new release must not break `pulumi up` for an existing cluster.
 */
export const wrongBefore = (before: Raw | undefined, news: Raw): Wrong =>
  wrongParts(news).filter((each) => hasAlready(before, news, each));

const hasAlready = (before: Raw | undefined, news: Raw, { property }: dynamic.CheckFailure): boolean =>
  before !== undefined && unchanged(before, news, property.split(".")[0]!);

/** Validates the inputs against their schemas. Values that are still unknown are validated later. */
function wrongParts(news: Raw): Wrong {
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
function repeatedPasswords(document: Raw): Wrong {
  const { rootPassword, formerPasswords: former } = document;
  if (!Array.isArray(former) || hasUnknown([rootPassword, former])) return [];
  const isRepeated = former.some((each, index) => [rootPassword, ...former.slice(0, index)].includes(each));
  if (!isRepeated) return [];
  const present = argument(document, "rootPassword");
  return [
    {
      property: "formerPasswords",
      reason: `must not repeat a password or include the current ${present}. Remove the duplicate`,
    },
  ];
}

/** Rejects a `maxUnavailable` so high that one more failure would make the cluster lose its quorum. */
function tooManyAway(news: Document): Wrong {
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
async function impossibleChanges(olds: Raw, news: Raw): Promise<Wrong> {
  const [was, wanted] = [olds, news] as unknown as [Document, Document];
  const staying = names(was).filter((name) => unknownMembers(news) || names(wanted).includes(name));
  const wrongAuthorities = wrongStep(was.authorities ?? defaultAuthorities, wanted.authorities ?? defaultAuthorities);
  const wrong: Wrong = [];
  if (wrongAuthorities !== undefined) wrong.push({ property: "authorities", reason: wrongAuthorities });
  for (const { argument: property, why } of changedServers(was.servers as Raw, wanted.servers as Raw, staying))
    wrong.push({ property, reason: `changing ${property} on an existing cluster ${why}. Revert the change` });
  wrong.push(...(await unreachableNova(was.servers as Raw, wanted.servers as Raw, staying, news)));
  if (!isDeepStrictEqual(olds.owner, news.owner) && !hasUnknown(news.owner)) {
    const instead = `Give the resource \`aliases: [{ name: "${was.owner.cluster}" }]\``;
    wrong.push({
      property: "name",
      reason: `cannot rename a cluster. ${instead}`,
    });
  }
  return wrong;
}

/**
 * Rejects a change of zones or volume types that would move no member. A member moves only when it is replaced, and
 * members are replaced one at a time.
 */
export function unmoved(olds: Raw, news: Raw, pending: Record<string, string>): Wrong {
  if (unknownMembers(news)) return [];
  const [was, wanted] = [olds, news] as unknown as [Document, Document];
  const staying = names(wanted).filter((name) => names(was).includes(name));
  const [property] = movedArguments(was.servers, wanted.servers, staying);
  const replacesOne = wanted.replace?.some((name) => !was.replace?.includes(name));
  if (property === undefined || Object.keys(pending).length === 0 || replacesOne) return [];
  const list = Object.entries(pending)
    .map(([name, what]) => `${name} (${what})`)
    .join(", ");
  const reason =
    `cannot move members automatically, because they must be replaced one at a time: ${list}. ` +
    `Keep this change and ${oneByOne}, or revert the change`;
  return byArgument(news, [{ property, reason }]);
}

/** Rejects a change of flavor, image or SSH key if there are no credentials for Nova. It does not contact Nova. */
export async function unreachableNova(was: Raw, wanted: Raw, staying: string[], { cloud, login }: Raw): Promise<Wrong> {
  const others = Object.entries({
    flavor: resized(was, wanted, staying),
    image: rebuilt(was, wanted, staying),
    "access.privateKey": changesKey({ servers: was }, { servers: wanted }) ? staying : [],
  }).filter(([, members]) => members.length > 0);
  if (others.length === 0 || hasUnknown([cloud, login])) return [];
  const without = (why: string) =>
    others.map(([property, members]) => ({
      property,
      reason: `cannot be changed for ${members.join(", ")} without access to Nova: ${why}. Otherwise, revert the change`,
    }));
  try {
    return (await credentials(cloud as string | undefined, login as Settings | undefined)) ? [] : without(noCloud);
  } catch (error) {
    return without(reason(error));
  }
}

/** Rejects the arguments that apply only to an existing cluster. */
export const tooEarly = (news: Raw): Wrong =>
  Object.entries({ maintenance: true, state: "stopped" })
    .filter(([property, value]) => news[property] === value)
    .map(([property]) => ({ property, reason: "cannot be set on a new cluster. Omit it until the cluster exists" }));
