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
 * Validates the new parts of a request before any cloud resource is created: added members, replaced members, and the
 * inputs of a new cluster, which the Cluster resource checks only after all servers exist.
 *
 * Accepted parts are not checked again. A cluster keeps working after its image is deleted, and resources that an
 * interrupted run already created need no further quota.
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

/** Refuses to rename a component that contains a cluster, because the cluster would be renamed too. */
const otherCluster = (olds: Partial<Asked> | undefined, { cluster }: Asked, before: Before): string | undefined =>
  olds?.cluster === undefined || olds.cluster === cluster
    ? undefined
    : keepsItsName(before.resource, olds.cluster, cluster);

/** Returns the reason why the Cluster resource would refuse the change, if all the values that decide it are known. */
const changeRefused = async ({ document, late }: News, asked: Asked, before: Before): Promise<string | undefined> =>
  hasUnknown([before, asked, document, late]) ? undefined : refusedChange(before, asked, document);

/** Validates a request on its own and as a change. If the change is allowed, also checks it against the cloud. */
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

/** Returns the members whose servers get a different flavor or image. */
const givenAnew = (was: Asked["servers"], wanted: Asked["servers"], members: string[]): string[] => [
  ...resized(was, wanted, members),
  ...rebuilt(was, wanted, members),
];

export const create = async (asked: Asked): Promise<dynamic.CreateResult> => ({ id: asked.cluster, outs: asked });
export const update = async (_id: string, _olds: unknown, asked: Asked): Promise<dynamic.UpdateResult> => ({
  outs: asked,
});

/**
 * Rejects changes that the existing servers and volumes would silently ignore. The Cluster resource cannot always do
 * so: an interrupted run may have created servers before the cluster existed or knew of the new members. This check
 * does not know which resources exist, so it rejects every such change. If `isRunning` is true, the message does not
 * suggest destroying anything.
 */
function ignored(olds: Partial<Asked> | undefined, { servers }: Asked, staying: string[], isRunning: boolean): Wrong {
  if (!olds?.servers) return [];
  return changedServers(olds.servers, servers, staying).map(({ argument, was, why }) => {
    const sentences = [
      `the existing resources were created ${howMade(was)}, and changing it ${why}. Revert the change`,
    ];
    if (!isRunning) sentences.push(`If the cluster has never been created successfully, ${makeAnew(argument)}`);
    return { property: argument, reason: sentences.join(". ") };
  });
}

const makeAnew = (argument: string): string =>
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
const runs = (before: Before | undefined, members: string[]): boolean => {
  const { status, members: joined = [] } = (before?.cluster ?? {}) as Partial<Outputs>;
  return (
    status !== undefined && status !== "failed" && members.every((member) => joined.some(({ name }) => name === member))
  );
};

/**
 * Rejects a new volume type for a member that was already in `replace`. Its server is not replaced again, so the volume
 * would be swapped under a running server.
 */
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
      reason:
        `cannot change without replacing the server, and \`replace\` already listed ${stay.join(", ")} in the last run. ` +
        "Name a different member in `replace`. " +
        `Alternatively, remove ${stay.join(", ")} from \`replace\`, run \`pulumi up\`, then restore the entry together with this change`,
    },
  ];
}

/** Describes the value that a resource was created with, for an error message. Long values are omitted. */
function howMade(value: unknown): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) return "without it";
  return text.length <= 80 ? `with ${text}` : "with a different value";
}

/**
 * Prints a warning about a strict `locality`, which cannot be checked in advance because users cannot see a cloud's
 * hosts. If Nova finds no host, the OpenStack provider reports only that the server is in ERROR. The line has no
 * `[cluster]` prefix, so that it is not mistaken for a plan step.
 */
function caution({ cluster, members, servers: { locality } }: Asked, isNew: boolean): void {
  const needs = {
    "anti-affinity": `a separate host for each of its ${members.length} members`,
    affinity: `one host with capacity for all of its ${members.length} members`,
  }[locality ?? ""];
  if (needs === undefined) return;
  const anew = isNew ? `, or run \`pulumi destroy\` and start over with soft-${locality}` : "";
  console.log(
    `${cluster}: locality ${locality} needs ${needs}, which only the cloud's administrators can verify. ` +
      'If a server ends up in ERROR and `openstack server show` reports "No valid host was found", ' +
      "ask for more hosts, then run `pulumi refresh` and `pulumi up`. " +
      `Alternatively, reduce \`members\`${anew}`,
  );
}

/**
 * Rejects a new cluster whose name is already used by a cluster in another state, or in none. The keypair reveals this,
 * because keypair names are unique and server names are not.
 */
const taken = ({ cluster }: Asked, { keyPair }: Facts): Wrong =>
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
