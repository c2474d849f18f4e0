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

/** What is wrong with the document of a new cluster, as far as its parts alone tell. */
export const wrongArguments = (document: Raw): Wrong =>
  byArgument(document, [...wrongParts(document), ...misspelt(document), ...repeatedPasswords(document)]);

/** What is wrong with a document, or with the change from the one before to it, as far as the documents alone tell. */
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

/** What is wrong with a document, and the cluster has it already: a new rule must not fail the `up` of an old cluster. */
export const wrongBefore = (before: Raw | undefined, news: Raw): Wrong =>
  wrongParts(news).filter((each) => hasAlready(before, news, each));

const hasAlready = (before: Raw | undefined, news: Raw, { property }: dynamic.CheckFailure): boolean =>
  before !== undefined && unchanged(before, news, property.split(".")[0]!);

/** What the schemas refuse of a document. What is not known yet is judged later. */
function wrongParts(news: Raw): Wrong {
  const schemas = {
    options: byName(news.datastore as string).options.schema,
    access: inputs.shape.access,
    rootPassword: inputs.shape.rootPassword,
    formerPasswords: inputs.shape.formerPasswords,
  };
  return Object.entries(schemas).flatMap(([part, schema]) => {
    // A password that is left out is made, or kept.
    if (hasUnknown(news[part]) || (part === "rootPassword" && news[part] === undefined)) return [];
    return failures(schema, news[part]).map(({ property, reason: why }) => ({
      property: [part, property].filter(Boolean).join("."),
      reason: why,
    }));
  });
}

/** A password that is named twice. No cluster can have that already: it is refused from the first. */
function repeatedPasswords(document: Raw): Wrong {
  const { rootPassword, formerPasswords: former } = document;
  if (!Array.isArray(former) || hasUnknown([rootPassword, former])) return [];
  const isRepeated = former.some((each, index) => [rootPassword, ...former.slice(0, index)].includes(each));
  if (!isRepeated) return [];
  const present = argument(document, "rootPassword");
  return [
    {
      property: "formerPasswords",
      reason: `must name each password once, and not the present one, ${present}: take it out`,
    },
  ];
}

/** A `maxUnavailable` with which one more fault would cost the cluster its quorum. */
function tooManyAway(news: Document): Wrong {
  const { maxUnavailable = 1 } = news.rollout ?? {};
  if (maxUnavailable === 1 || unknownMembers(news as unknown as Raw)) return [];
  const { most, because } = byName(news.datastore).disruption.maxUnavailable(names(news));
  if (maxUnavailable <= most) return [];
  return [
    {
      property: "rollout",
      reason: `may have a maxUnavailable of ${most} at most, and has ${maxUnavailable}: ${because}`,
    },
  ];
}

/** Changes that this version cannot make on a cluster that exists. They are refused by name, never ignored. */
async function impossibleChanges(olds: Raw, news: Raw): Promise<Wrong> {
  const [was, wanted] = [olds, news] as unknown as [Document, Document];
  const staying = names(was).filter((name) => unknownMembers(news) || names(wanted).includes(name));
  const wrongAuthorities = wrongStep(was.authorities ?? defaultAuthorities, wanted.authorities ?? defaultAuthorities);
  const wrong: Wrong = [];
  if (wrongAuthorities !== undefined) wrong.push({ property: "authorities", reason: wrongAuthorities });
  for (const { argument: property, why } of changedServers(was.servers as Raw, wanted.servers as Raw, staying))
    wrong.push({ property, reason: `changing ${property} of a cluster that exists ${why}; set it back` });
  wrong.push(...(await unreachableNova(was.servers as Raw, wanted.servers as Raw, staying, news)));
  if (!isDeepStrictEqual(olds.owner, news.owner) && !hasUnknown(news.owner)) {
    const instead = `give the resource \`aliases: [{ name: "${was.owner.cluster}" }]\``;
    wrong.push({
      property: "name",
      reason: `giving a cluster another name cannot be done by this version; ${instead}`,
    });
  }
  return wrong;
}

/**
 * Other zones or volume types that would move nobody: members get them when they are made again, which is done to one
 * after another.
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
  const reason = `moves no member by itself, for none may be away while another is: ${list} would be made again. With this change, ${oneByOne}; or set it back`;
  return byArgument(news, [{ property, reason }]);
}

/** Another flavor, image or key needs Nova: whether there is a way to it is known without asking it. */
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
      reason: `another one for ${members.join(", ")} needs Nova: ${why}; or set it back`,
    }));
  try {
    return (await credentials(cloud as string | undefined, login as Settings | undefined)) ? [] : without(noCloud);
  } catch (error) {
    return without(reason(error));
  }
}

/** What is said only of a cluster that is there. */
export const tooEarly = (news: Raw): Wrong =>
  Object.entries({ maintenance: true, state: "stopped" })
    .filter(([property, value]) => news[property] === value)
    .map(([property]) => ({ property, reason: "is of a cluster that is there: leave it out until it is made" }));
