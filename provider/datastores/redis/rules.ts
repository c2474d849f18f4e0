import { Refused } from "../../errors";
import { isOlder, type MajorUpgrade } from "../../planning/versions";
import { allAreSeen, firstRefusal, noVolumeIsForeign, othersServe, type Rule as RuleOf } from "../../member/rules";
import { namesOf, namesWhere, sightsWhere } from "../../member/status";
import type { Membership as SituationOf } from "../../member/membership";
import {
  describeMembers,
  isToTell,
  isIn,
  midway,
  ownedBy,
  shardOf,
  runningMembers,
  versionOf,
  type Status,
  type Statuses,
} from "./status";
import { count, joined, missing, written, type Move, type Slots } from "./slots/slots";

interface Membership extends SituationOf<Status> {
  /** Members whose server is about to be made again. */
  replaced: string[];
}

type Rule = RuleOf<Membership>;

/** The first rule that forbids any plan: they are in order of what a person has to mend first. */
export function checkSafety(membership: Membership): Refused | undefined {
  const rules: Rule[] = [
    () => allAreSeen(membership, describeMembers),
    () => noVolumeIsForeign(membership.counted, describeMembers),
    theyAreOneCluster,
    noFailoverIsUnderWay,
    nobodyUnknownServes,
    everySlotHasItsData,
    othersKeepTheirMajority,
  ];
  return firstRefusal(rules, membership);
}

/**
 * Refuses while a member that owns slots is unknown to another that is in a cluster. A meeting joins two clusters into
 * one, in which each slot has one owner: the other's keys would be gone.
 */
const theyAreOneCluster: Rule = ({ counted }) => {
  const inCluster = runningMembers(counted).filter(([, view]) => isIn(view) || view.slots !== "");
  const isKnownToAll = (id: string) => inCluster.every(([, { knows }]) => knows.includes(id));
  if (inCluster.every(([, { id, slots }]) => slots === "" || isKnownToAll(id))) return undefined;
  return new Refused(
    "members that own slots must be known to all that are in a cluster",
    describeMembers(counted),
    "if members are just finding each other, run `pulumi up` again; else there are two clusters: decide which data is right, and on the members of the other stop the server and move its data aside",
  );
};

/**
 * Refuses in the middle of a failover. Who takes over from whom is for the members to agree on: what was seen of one is
 * from before, and of another from after.
 */
const noFailoverIsUnderWay: Rule = ({ counted }) => {
  const candidates = midway(counted);
  if (candidates.length === 0) return undefined;
  return new Refused(
    "nothing is changed in the middle of a failover",
    describeMembers(sightsWhere(counted, (_, name) => candidates.includes(name))),
    "run `pulumi up` again: by then it has ended",
  );
};

/**
 * Refuses while members know a server that is well and no member: it is somebody's. One that failed is a server's former
 * life, or a member that was forgotten: it is taken out.
 */
const nobodyUnknownServes: Rule = ({ counted, forgotten }) => {
  const known = new Set(counted.map(([, status]) => ("id" in status ? status.id : undefined)));
  const witnesses = runningMembers(counted).filter(([, { knows, failed }]) =>
    knows.some((id) => !known.has(id) && !failed.includes(id)),
  );
  const [witness] = namesOf(witnesses);
  if (witness === undefined || counted.some(([, status]) => isToTell(status))) return undefined;
  return new Refused(
    "a cluster has no members but those that are known",
    describeMembers(witnesses),
    forgotten.length > 0
      ? `the cluster still counts a member that cannot be seen: power off ${forgotten.join(", ")}, then run \`pulumi up\` again`
      : `a run that was killed may have let others in: set the arguments to what that run wanted, run \`pulumi up\` to its end, and change them then; else ${client(witness, "CLUSTER NODES")} tells who does not belong to it, by id: within a minute have each member forget that one, as in ${client(witness, "CLUSTER FORGET ID")}`,
  );
};

/**
 * Refuses while nobody serves slots that may have had keys. Slots that nobody serves are either new, or some lost
 * member's keys: those are given up by nobody but a person.
 */
const everySlotHasItsData: Rule = ({ counted, forgotten }) => {
  const unserved = missing(joined(...ownedBy(counted).values()));
  if (unserved.length === 0 || counted.some(([, status]) => isToTell(status))) return undefined;
  const hadData = counted.some(([, status]) => "hasHadData" in status && status.hasHadData);
  if (!hadData && forgotten.length === 0) return undefined;
  return new Refused(
    "slots whose keys are lost are not given out again as if they were empty",
    `nobody serves ${written(unserved)}: ${describeMembers(counted)}`,
    `bring back a member of the shard that had them, with its data${otherWays(counted, unserved)}; then \`pulumi refresh\` and \`pulumi up\``,
  );
};

/**
 * Says by which commands a person may go on without a lost member: no plan gives up keys. What a replica got is served
 * before anything is given up.
 */
function otherWays(statuses: Statuses, unserved: Slots): string {
  const views = runningMembers(statuses);
  const orphans = views
    .filter(([, { of }]) => of !== undefined && !views.some(([, { id }]) => id === of))
    .sort(([, a], [, b]) => (b.offset ?? 0) - (a.offset ?? 0));
  const heirs = namesOf(
    orphans.filter(([, { of }], index) => orphans.findIndex(([, other]) => other.of === of) === index),
  );
  if (heirs.length > 0) {
    const commands = heirs.map((name) => client(name, "CLUSTER FAILOVER TAKEOVER")).join(", ");
    return `, or have ${heirs.join(", ")} serve what was got of them: ${commands}`;
  }
  const taker = views.find(([, { slots }]) => slots !== "")?.[0];
  if (taker === undefined) return "";
  const ranges = unserved.flat().join(" ");
  // Its own word of them is the newest once its epoch is: so the others believe it.
  const commands = [`DELSLOTSRANGE ${ranges}`, `ADDSLOTSRANGE ${ranges}`, "BUMPEPOCH"]
    .map((words) => client(taker, `CLUSTER ${words}`))
    .join(", ");
  return `, or go on without those keys, and have ${taker} take their slots: ${commands}`;
}

const client = (member: string, words: string): string =>
  `\`npx pulumi-openstack-datastores client ${member} ${words}\``;

/**
 * Refuses to take a server away while another member does not run, or where its shard has no other: a failover needs the
 * word of most primaries that own slots.
 */
const othersKeepTheirMajority: Rule = ({ counted, replaced }) => {
  if (replaced.length === 0) return undefined;
  const down = namesWhere(counted, (status, name) => !replaced.includes(name) && !(status.is === "up" && status.ok));
  if (down.length > 0) return othersServe(down, describeMembers(counted));
  const hasOther = (name: string) =>
    counted.some(([other, status]) => other !== name && shardOf(other) === shardOf(name) && isIn(status));
  if (replaced.every(hasOther)) return undefined;
  return new Refused(
    "a shard's only member is not taken away",
    describeMembers(counted),
    "give each shard a replica first, with `replicasPerShard`",
  );
};

/**
 * Refuses to have servers made again whose members still have something to hand over. Pulumi takes a server away before
 * any step of ours: clients of its shard would wait until the others take it for
 * failed, and where these have their data in memory alone a crash of one of them would lose what only the server that
 * is gone had on its disk.
 */
export function stillNeeded(replaced: string[], observed: Record<string, Status>): Refused | undefined {
  const statuses = Object.entries(observed);
  const others = (name: string) =>
    sightsWhere(statuses, (status, other) => other !== name && shardOf(other) === shardOf(name) && status.is === "up");
  const [primary] = runningMembers(statuses)
    .filter(
      ([name, { role, slots }]) =>
        replaced.includes(name) && role === "primary" && slots !== "" && others(name).length > 0,
    )
    .map(([name]) => name);
  if (primary === undefined) return notYetOnDisk(replaced, others);
  return new Refused(
    "a primary's server is taken away only after another of its shard took over",
    describeMembers(statuses.filter(([name]) => shardOf(name) === shardOf(primary))),
    handover(primary, others(primary)),
  );
}

/** How another of its shard takes over from a primary. */
function handover(primary: string, others: Statuses): string {
  const linked = sightsWhere(others, (status) => status.is === "up" && status.linked);
  const heirs = namesOf(sightsWhere(linked, (status) => status.is === "up" && !status.unsaved)).join(" or ");
  if (linked.length === 0)
    return `none of the others has all of its writes: wait until ${namesOf(others).join(" or ")} has a link to it again, and \`pulumi refresh\``;
  if (heirs === "")
    return `none of the others has all of its writes on its disk: wait until ${namesOf(linked).join(" or ")} has them there, and \`pulumi refresh\``;
  return `name ${heirs} in \`replace\`, if that is to go too; then take \`replace\` out and change \`restartTrigger\`: with that a replica of each shard takes over, and ${primary} may go. If its server is broken, \`openstack server stop ${primary}\`, and \`pulumi refresh\` once another took over`;
}

/** Refuses while another of a shard has its data in memory alone. */
function notYetOnDisk(replaced: string[], others: (name: string) => Statuses): Refused | undefined {
  const unsaved = replaced.flatMap((name) =>
    sightsWhere(others(name), (status) => status.is === "up" && status.unsaved === true),
  );
  if (unsaved.length === 0) return undefined;
  const has = unsaved.length === 1 ? "has" : "have";
  return new Refused(
    "a server is taken away only while the others of its shard have their data on their disks",
    describeMembers(unsaved),
    `wait until ${namesOf(unsaved).join(" and ")} ${has}, as \`npx pulumi-openstack-datastores status\` tells; then \`pulumi refresh\` and \`pulumi up\``,
  );
}

/**
 * Refuses to move keys where there is no room for them: who has none throws keys away, or takes no more writes. Keys are
 * taken to be dealt evenly to slots.
 */
export function tooMuch(
  planned: Move<string>[],
  owned: ReadonlyMap<string, Slots>,
  statuses: Statuses,
): Refused | undefined {
  const memories = new Map(runningMembers(statuses).map(([name, { memory }]) => [name, memory]));
  const bytesOf = ({ from, slots }: Move<string>) =>
    ((memories.get(from)?.keys ?? 0) * count(slots)) / count(owned.get(from) ?? slots);
  const takers = [...new Set(planned.map(({ to }) => to))];
  const full = takers.flatMap((taker) => {
    const memory = memories.get(taker);
    if (!memory) return [];
    const gets = planned.filter(({ to }) => to === taker).reduce((sum, move) => sum + bytesOf(move), 0);
    const bytes = memory.used + gets;
    return bytes > memory.most ? [`${taker} would hold ${mib(bytes)} of at most ${mib(memory.most)}`] : [];
  });
  if (full.length === 0) return undefined;
  return new Refused(
    "keys are moved only to members whose memory has room for them",
    full.join("; "),
    "keep more shards, or raise `maxMemory` first, in a `pulumi up` of its own; or take members of a larger flavor, in a new cluster",
  );
}

/**
 * Refuses to move slots to an older version than they come from, judged once all members have the version that they are
 * to get: it could not read what it is sent.
 */
export function toOlder(
  planned: Move<string>[],
  statuses: Statuses,
  hop: Record<string, MajorUpgrade>,
): Refused | undefined {
  const nextVersionOf = (name: string) => hop[name]?.to ?? versionOf(statuses, name);
  const unreadable = planned
    .map(({ from, to }) => ({ from, to, giver: nextVersionOf(from), taker: nextVersionOf(to) }))
    .filter(({ giver, taker }) => giver !== undefined && taker !== undefined && isOlder(taker, giver));
  const [first] = unreadable;
  if (first === undefined) return undefined;
  return new Refused(
    "slots move only to members that can read their keys, which are of no older version",
    unreadable.map(({ from, to, giver, taker }) => `${from} has ${giver}, and ${to} ${taker}`).join("; "),
    `set \`version\` to ${JSON.stringify(first.giver)}, and \`image\` to one that has it; the next \`pulumi up\` upgrades the others, and moves the slots then`,
  );
}

const mib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

/** The ids of servers that the cluster still counts, and that are no members any more. */
export const strangers = (statuses: Statuses): string[] => {
  const known = new Set(runningMembers(statuses).map(([, { id }]) => id));
  return [...new Set(runningMembers(statuses).flatMap(([, { knows }]) => knows))].filter((id) => !known.has(id));
};
