import { runtime } from "@pulumi/pulumi";
import { changed, type Document, type Raw } from "../document/changes";
import { wrongChange } from "./refusals";
import { forbiddenChange, needsNoGuest, refusedByPlan, wasRefreshed } from "./diff";
import { forecast } from "./forecast";
import type { Before } from "../index";
import type { Outputs } from "../document/inputs";
import { entriesAfter, entriesOf, interruptedRuns, type Journal } from "../document/journal";
import { plain } from "../document/unknowns";
import { volumeOf } from "../document/volumes";

/** What is asked for, as far as it is known before the cluster's first resource is registered. */
interface Asked {
  cluster: string;
  members: string[];
  /** Members whose servers are to be made again. */
  replace?: string[];
  servers: Raw;
}

/**
 * Why a change of a cluster that is there is refused: told before any of its resources changes. The cluster itself
 * would refuse it too, but it comes last. Without a preview its servers would be others by then.
 */
export async function refusedChange(before: Before, asked: Asked, document: Raw): Promise<string | undefined> {
  const olds = before.cluster as Outputs | undefined;
  if (olds?.status === undefined) return undefined;
  const renamed = otherName(before.resource, olds, asked) ?? otherServers(before, olds);
  if (renamed !== undefined) return renamed;
  const news = documentOf(before, olds, asked, document);
  // After a failure the engine compares with the arguments of the last success, which are not known here.
  const [wrong] = olds.status !== "failed" ? await wrongChange(olds, news) : [];
  if (wrong) return `${wrong.property}: ${wrong.reason}`;
  const keys = changed(olds, news);
  const forbidden = forbiddenChange(olds, news, keys) ?? replacedAfterInterruption(olds, news, asked);
  return forbidden ?? (wasRefreshed(olds.owner.cluster) ? undefined : unsafeChange(olds, news, keys));
}

/** Refuses a new name in `replace` after an interrupted run. Pulumi deletes that server before any member is observed. */
function replacedAfterInterruption(olds: Outputs, news: Raw, { replace = [] }: Asked): string | undefined {
  const runs = interruptedRuns(olds, news);
  const added = replace.filter((name) => !runs.at(-1)?.replace?.includes(name));
  if (runs.length === 0 || added.length === 0) return undefined;
  return (
    `replace: cannot replace ${added.join(", ")}, because the last run was interrupted and the state of the other ` +
    "members is unknown. Run `pulumi up` without this change first"
  );
}

/**
 * Refuses to drop members that a release without a journal may have added in a killed run. They have no guards, and
 * the cluster does not know them. `registered` are the members of the last run that began.
 */
export function unguardedMembers(before: Before, registered: Partial<Asked>, asked: Asked): string | undefined {
  const { known } = (before.cluster ?? {}) as Partial<Outputs>;
  const { members = [], servers = {} } = registered;
  if (known === undefined || before.attached === undefined) return undefined;
  const added = members.filter((name) => volumeOf(servers, name).size !== 0 && !known.some((old) => old.name === name));
  const dropped = added.filter((name) => !asked.members.includes(name));
  // The cluster's update begins only when all volumes are attached.
  if (dropped.length === 0 || !added.every((name) => before.attached!.includes(name))) return undefined;
  return (
    `members: cannot delete ${dropped.join(", ")}, because an interrupted run may have moved data there. ` +
    "Run `pulumi up` with the arguments of that run first, then remove the members"
  );
}

/** Why the members, as they were last seen, do not allow a change of arguments. */
function unsafeChange(olds: Outputs, news: Raw, keys: string[]): string | undefined {
  // A member may be well again, and the state not know it yet: so this never stops a run that only goes on or repairs.
  if (keys.length === 0 || needsNoGuest(olds, news, keys)) return undefined;
  const { refused } = forecast(olds, news as unknown as Document);
  return refused && refusedByPlan(olds.owner.cluster, refused);
}

/** A cluster keeps its name: under another one all of its servers would be made anew, and the present ones deleted. */
function otherName(resource: string, { owner, members }: Outputs, { cluster }: Asked): string | undefined {
  if (owner.cluster === cluster) return undefined;
  return `${keepsItsName(resource, owner.cluster, cluster)}. Its servers are ${members.map(({ name }) => name).join(", ")}`;
}

/** What is said where a resource would give another name to a cluster that is there. */
export function keepsItsName(resource: string, former: string, cluster: string): string {
  const instead = former === resource ? "take `aliases` out" : `give it \`aliases: [{ name: "${former}" }]\``;
  return `name: the cluster of ${resource} is called ${former}, and keeps that name; as ${cluster} it would get new, empty servers: ${instead}`;
}

/**
 * Why a new cluster would be made in place of one that the stack has: the engine knows a resource by its name and by
 * the types of its parents.
 */
export function madeAnew({ resource, cluster, elsewhere, dropped }: Before): string | undefined {
  if (dropped !== undefined)
    return (
      `name: the program has no cluster ${dropped} any more, or creates it long after ${resource}, and ${dropped} is protected from deletion. ` +
      `If ${resource} is its new name, give ${resource} \`aliases: [{ name: "${dropped}" }]\`. If ${resource} is another cluster, create ${dropped} before it; ` +
      `or, to delete ${dropped}, set its deletionProtection to false and run \`pulumi up\` before you take it out`
    );
  if (cluster === undefined || elsewhere === undefined) return undefined;
  const { owner, members } = cluster as Outputs;
  return (
    `name: the stack has a cluster ${owner.cluster} under another parent, with the servers ${members.map(({ name }) => name).join(", ")}. If it was moved, give it \`aliases: ["${elsewhere}"]\`; ` +
    "if this is another cluster, give it another name"
  );
}

/**
 * The members' servers are there, but as resources of other names: a rename was cut, and new ones would be made beside
 * them.
 */
function otherServers({ servers }: Before, { owner, members }: Outputs): string | undefined {
  const others = members
    .map(({ name, server }) => servers[server] ?? name)
    .filter((name, index) => name !== members[index]!.name);
  const [first] = others;
  if (first === undefined) return undefined;
  const names = `s/(::|")${first.replace(/(-\d+)+$/, "")}(["-])/\\1${owner.cluster}\\2/g`;
  return (
    `name: the state has the servers of ${owner.cluster} as resources of other names, ${others.join(", ")}, for a rename was cut, and new ones would be made beside them. ` +
    `Give them their names back: \`pulumi stack export | sed -E '${names}' | pulumi stack import\``
  );
}

/** The document that the cluster will be handed. Of a server or a volume that is still to be made nothing is known. */
function documentOf({ servers, volumes, journal }: Before, olds: Outputs, asked: Asked, document: Raw): Raw {
  const { unknownValue: unknown } = runtime;
  const again = (asked.replace ?? []).filter((name) => !olds.replace?.includes(name));
  const members = asked.members.map((name) => {
    // Among those that were to leave, too: a shrink that failed may be taken back.
    const old = olds.known.find((each) => each.name === name);
    if (!old) return { name, address: unknown, server: unknown, volume: unknown };
    const isNew = again.includes(name) || servers[old.server] === undefined;
    if (!isNew) return old;
    const isLost = old.volume !== "" && !volumes.includes(old.volume);
    return { ...old, server: unknown, ...(isLost && { volume: unknown }) };
  });
  return plain({
    ...document,
    owner: olds.owner,
    rootPassword: document.rootPassword ?? olds.rootPassword,
    members,
    servers: asked.servers,
    unfinished: journal && entriesAfter(olds.revision, entriesOf(journal as Journal)),
  });
}
