import type { dynamic } from "@pulumi/pulumi";
import type { Raw } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { changedServers, rebuilt, resized } from "../document/servers";
import { volumeArgument, volumeOf } from "../document/volumes";
import { failure, hasUnknown } from "../document/unknowns";
import type { Before, Facts } from "../index";
import type { Asked, Wrong } from "./asked";
import { keepsItsName, madeAnew, refusedChange, unguardedMembers } from "./before";
import { memoryOf } from "./memory";
import { exceeded } from "./quota";
import { unreachableNova, wrongArguments } from "./refusals";
import { missing } from "./supply";

interface News extends Asked {
  document: Raw;
  facts: Facts;
  late?: unknown;
  before?: Before;
}

/**
 * Judges what is new: the document of a new cluster, which itself is looked at only when all servers are made; members
 * that come, and those whose server is to be made again. What was accepted stays so, for a cluster goes on when its
 * image is long gone, and what a cut `up` made already is no need any more.
 */
export async function check(olds: Partial<Asked> | undefined, news: News): Promise<dynamic.CheckResult> {
  const { document: _, facts: __, late: ___, before, ...asked } = news;
  const refusal =
    before && (otherCluster(olds, asked, before) ?? madeAnew(before) ?? unguardedMembers(before, olds ?? {}, asked));
  if (refusal !== undefined) return refused(asked, refusal);
  const wrong = await wrongWith(olds, news, asked);
  if (wrong.length > 0) return { inputs: asked, failures: wrong.map(failure) };
  const change = before && (await changeRefused(news, asked, before));
  if (change !== undefined) return refused(asked, change);
  if (asked.members.some((name) => !olds?.members?.includes(name))) caution(asked, olds?.members === undefined);
  return { inputs: asked, failures: [] };
}

const refused = (asked: Asked, reason: string): dynamic.CheckResult => ({
  inputs: asked,
  failures: [{ property: "", reason }],
});

/** Why a component that has a cluster in it may not be renamed: so would the cluster be. */
const otherCluster = (olds: Partial<Asked> | undefined, { cluster }: Asked, before: Before): string | undefined =>
  olds?.cluster === undefined || olds.cluster === cluster
    ? undefined
    : keepsItsName(before.resource, olds.cluster, cluster);

/** Why the cluster itself would refuse the change, where all is known that tells. */
const changeRefused = async ({ document, late }: News, asked: Asked, before: Before): Promise<string | undefined> =>
  hasUnknown([before, asked, document, late]) ? undefined : refusedChange(before, asked, document);

/** What is wrong with what is asked for: by itself, as a change, and, if that is right, with this cloud. */
async function wrongWith(olds: Partial<Asked> | undefined, news: News, asked: Asked): Promise<Wrong> {
  const { document, facts, late, before } = news;
  const isNew = olds?.members === undefined;
  const staying = asked.members.filter((name) => olds?.members?.includes(name));
  const changes = [...ignored(olds, asked, staying, runs(before, staying)), ...parted(olds, asked)];
  if (olds?.servers) changes.push(...(await unreachableNova(olds.servers, asked.servers, staying, document)));
  const wrong = isNew ? [...wrongArguments(document), ...changes] : [...changes];
  if (changes.length > 0 || hasUnknown([asked, facts, late])) return wrong;

  const added = asked.members.filter((name) => !staying.includes(name));
  const isComing = (name: string) =>
    added.includes(name) || (asked.replace?.includes(name) && !olds?.replace?.includes(name));
  const demand = {
    servers: asked.servers,
    was: olds?.servers,
    come: asked.members.filter(isComing),
    others: olds?.servers ? givenAnew(olds.servers, asked.servers, staying) : [],
    facts,
    memory: memoryOf(document, asked.members, isNew),
  };
  if (isNew) wrong.push(...taken(asked, facts));
  return [...wrong, ...missing(demand), ...exceeded(asked, added, facts, olds)];
}

/** Members whose servers get another flavor or image. */
const givenAnew = (was: Asked["servers"], wanted: Asked["servers"], members: string[]): string[] => [
  ...resized(was, wanted, members),
  ...rebuilt(was, wanted, members),
];

export const create = async (asked: Asked): Promise<dynamic.CreateResult> => ({ id: asked.cluster, outs: asked });
export const update = async (_id: string, _olds: unknown, asked: Asked): Promise<dynamic.UpdateResult> => ({
  outs: asked,
});

/**
 * Changes that what is there would ignore. A run that was cut has made some of it, and no cluster, or one that does not
 * know the new members yet: neither could refuse a change. Whether a thing is made is not known here, so none may
 * change. `isRunning` says that nothing is to be destroyed to make the change possible.
 */
function ignored(olds: Partial<Asked> | undefined, { servers }: Asked, staying: string[], isRunning: boolean): Wrong {
  if (!olds?.servers) return [];
  return changedServers(olds.servers, servers, staying).map(({ argument, was, why }) => {
    const sentences = [`what is there was made ${howMade(was)}, and changing it ${why}; set it back`];
    if (!isRunning) sentences.push(`Or, if no \`pulumi up\` has made the cluster yet, ${makeAnew(argument)}`);
    return { property: argument, reason: sentences.join(". ") };
  });
}

const makeAnew = (argument: string): string =>
  [
    "let all be made anew: `pulumi destroy`, then `pulumi up`",
    argument === "memberOverrides" &&
      "if none has brought the member into it yet, only that member: take it back, `pulumi up`, then ask for it again",
  ]
    .filter(Boolean)
    .join("; ");

/**
 * Whether the last run has ended well, and with all of these members: then nothing is to be destroyed to make a change
 * possible.
 */
const runs = (before: Before | undefined, members: string[]): boolean => {
  const { status, members: joined = [] } = (before?.cluster ?? {}) as Partial<Outputs>;
  return (
    status !== undefined && status !== "failed" && members.every((member) => joined.some(({ name }) => name === member))
  );
};

/** Of who is named no more anew the server stays: a volume of another type would be taken from under it. */
function parted(olds: Partial<Asked> | undefined, { servers, replace = [] }: Asked): Wrong {
  if (!olds?.servers || hasUnknown(servers)) return [];
  const was = olds.servers;
  const stay = replace.filter(
    (name) => olds.replace?.includes(name) && volumeOf(was, name).type !== volumeOf(servers, name).type,
  );
  if (stay.length === 0) return [];
  return [
    {
      property: volumeArgument(servers, stay[0]!, "type"),
      reason: `comes with a server that is made again, and ${stay.join(", ")} was already: name another member in \`replace\`; or take ${stay.join(", ")} out, \`pulumi up\`, and name it again with this change`,
    },
  ];
}

/** Says what something was made with. What is long is not for people. */
function howMade(value: unknown): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) return "without it";
  return text.length <= 80 ? `with ${text}` : "with another";
}

/**
 * What no user of a cloud can ask, said without the brackets that a step has before it: of a server that found no host
 * its plugin says that it is in ERROR, and nothing of why.
 */
function caution({ cluster, members, servers: { locality } }: Asked, isNew: boolean): void {
  const needs = {
    "anti-affinity": `a host for each of its ${members.length} members`,
    affinity: `one host with room for all of its ${members.length} members`,
  }[locality ?? ""];
  if (needs === undefined) return;
  const anew = isNew ? `, or \`pulumi destroy\` what was made and begin anew with soft-${locality}` : "";
  console.log(
    `${cluster}: locality ${locality} needs ${needs}, and only the cloud's administrators see its hosts. If a server ends in ERROR (\`openstack server show\` then says "No valid host was found"), ` +
      `have hosts added and run \`pulumi refresh\` and \`pulumi up\`, or lower members${anew}`,
  );
}

/**
 * A name is taken by a cluster that another state knows, or none: of servers there may be several with a name, of
 * keypairs not.
 */
const taken = ({ cluster }: Asked, { keyPair }: Facts): Wrong =>
  keyPair === undefined
    ? []
    : [
        {
          property: "name",
          reason: `the keypair ${keyPair}, which is this cluster's to make, is there already, so another cluster ${cluster} may be, of a stack and a project of the same names: give this one another name, or, where nothing uses it any more, \`openstack keypair delete ${keyPair}\``,
        },
      ];
