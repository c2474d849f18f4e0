import { Refused } from "../../errors";
import {
  allAreSeen,
  firstRefusal,
  noDataVanished,
  noVolumeIsForeign,
  othersServe,
  type Rule as RuleOf,
} from "../../member/rules";
import { namesOf, namesWhere, sightsWhere, type Statuses as SightsOf } from "../../member/status";
import type { Membership as SituationOf } from "../../member/membership";
import { madeAnew, type MajorUpgrade } from "../../planning/versions";
import {
  copiesOf,
  describeMembers,
  hasPlace,
  lettersIn,
  serves,
  standingsOf,
  runningMembers,
  type Status,
  type Standing,
  type RunningStatus,
} from "./status";

interface Membership extends SituationOf<Status> {
  /** Members whose server is about to be made again. */
  replaced: string[];
}

type Rule = RuleOf<Membership>;

/** The first rule that forbids any plan: they are in order of what a person has to mend first. */
export function checkSafety(membership: Membership): Refused | undefined {
  const rules: Rule[] = [
    () => allAreSeen(membership, describeMembers, (status) => isRestarted(status, membership)),
    () => noVolumeIsForeign(membership.counted, describeMembers),
    () => noDataVanished(membership, describeMembers, namesAre(membership.counted, "serves", "returns")),
    theyAreOneRing,
    nobodyDeadIsUnknown,
    nobodyForgottenRuns,
    noRingBesideData,
    mostOfEachRowIsThere,
    nobodyLeavesMeanwhile,
    theyCompareWithAll,
    oneAtMostWasLeftBehind,
    nobodyIsForgottenByNone,
    eachRowKeepsItsCopies,
    othersHaveRoom,
    allOthersServe,
  ];
  return firstRefusal(rules, membership);
}

/** Whether the plan itself brings a silent member back. */
const isRestarted = (status: Status, { staying }: Membership): boolean =>
  "withdrawn" in status && staying.some(([, each]) => each === status);

/** The members that are one of these to the ring. */
function namesAre(statuses: SightsOf<Status>, ...those: Standing[]): string[] {
  const standings = standingsOf(statuses);
  return namesOf(statuses).filter((name) => those.includes(standings.get(name)!));
}

/**
 * The members whose place in the ring is there without their rows: those that are to be forgotten too. None are told while
 * others only have to be started, for that comes first, and what these hold counts.
 */
const missingIn = ({ counted, forgotten }: Membership): string[] =>
  namesAre(counted, "returns").length > 0
    ? []
    : [...namesAre(counted, "lost"), ...forgotten.filter((name) => hasPlace(counted, name))];

/** Refuses while a ring has a member that runs and is none of ours, or members are in rings that differ. */
const theyAreOneRing: Rule = ({ counted, forgotten }) => {
  const serving = runningMembers(counted).filter(([, view]) => serves(view));
  const known = [...namesOf(counted), ...forgotten];
  const strange = serving.filter(
    ([, { ring }]) =>
      Object.entries(ring).some(([name, letters]) => !known.includes(name) && !letters.startsWith("D")) ||
      serving.some(([name]) => ring[name] === undefined),
  );
  if (strange.length === 0) return undefined;
  return new Refused(
    "members that run must be one ring of nobody else",
    describeMembers(strange),
    "if members are just finding each other, run `pulumi up` again; else a run that was killed may have let others in: set the arguments to what that run wanted, run `pulumi up` to its end, and change them then",
  );
};

/** Refuses while a place in the ring is that of a dead server which nobody knows: only a person can say that it is gone. */
const nobodyDeadIsUnknown: Rule = ({ counted, forgotten }) => {
  const known = [...namesOf(counted), ...forgotten];
  const witnesses = runningMembers(counted).filter(
    ([, view]) => serves(view) && Object.keys(view.ring).some((name) => !known.includes(name)),
  );
  const [witness] = witnesses;
  if (!witness) return undefined;
  const strangers = Object.keys(witness[1].ring).filter((name) => !known.includes(name));
  return new Refused(
    "a ring has no members but those that are known",
    describeMembers([witness]),
    `bring ${strangers.join(", ")} back if it is a member. If it is gone for ever, ${takenOut(strangers, witness[0])}`,
  );
};

/** What a person does, with a member that runs, so that the ring goes on without what these had. */
const takenOut = (those: string[], on: string): string =>
  `run \`sudo nodetool repair --full --force -iuk\` on each member that runs, then on ${on} \`sudo nodetool removenode ID\` with the id that \`nodetool status\` shows of ${those.join(", then of ")}, and of nobody else; then \`pulumi refresh\` and \`pulumi up\``;

/** Refuses to forget a member that others see up: it takes writes at this moment. */
const nobodyForgottenRuns: Rule = ({ counted, forgotten }) => {
  const alive = forgotten.filter((name) => lettersIn(counted, name).some((letters) => !letters.startsWith("D")));
  return (
    alive.length > 0 &&
    new Refused(
      "a member is forgotten only once its ring sees it down",
      `${describeMembers(counted)}; ${alive.join(", ")} cannot be seen from here, and is up to the others`,
      `power it off with \`openstack server stop\`, then run \`pulumi up\` again; or mend its network and take it out of \`forget\`: then it hands over its rows`,
    )
  );
};

/**
 * Refuses to begin a ring while anybody but its first member runs or has data: these may be all that is left of another
 * one. What the first itself has is from a beginning that was cut.
 */
const noRingBesideData: Rule = ({ counted, staying }) => {
  if (namesAre(counted, "serves", "returns").length > 0) return undefined;
  const isBare = (status: Status) => status.is === "down" && !status.data;
  const [first] = staying;
  const holders = sightsWhere(counted, (status) => !isBare(status));
  // Who was joining has no mark yet either.
  const isUnmarked = (status: Status) => "hasHadData" in status && !status.hasHadData;
  const began = first !== undefined && !isBare(first[1]) && holders.every(([, status]) => isUnmarked(status));
  if (holders.length === 0 || began) return undefined;
  return new Refused(
    "a ring is begun only where no other member runs or has data",
    describeMembers(counted),
    `bring back a member of the ring that ${namesOf(holders).join(", ")} belonged to: start its server, or attach its volume. If the rows may go, delete the servers and volumes of ${namesOf(holders).join(", ")}, \`openstack server delete\` and \`openstack volume delete\`, then \`pulumi refresh\` and \`pulumi up\``,
  );
};

/**
 * Refuses while so many members have lost their data that a row may have been on these alone. A write counts as done once
 * most of the members that hold its row have it: of three two, so that one may be lost.
 */
const mostOfEachRowIsThere: Rule = (membership) => {
  const { counted } = membership;
  const lost = missingIn(membership);
  // One that has data was being given them when this rule allowed it, or joined and has all: a cut came before its mark.
  const holdsSome = (status: Status) => status.is !== "down" || status.data;
  const isHalfway = lost.length === 1 && namesWhere(counted, holdsSome).includes(lost[0]!);
  const serving = runningMembers(counted).filter(([, status]) => serves(status));
  const copies = Math.min(...serving.map(([, { fewest = Infinity, own }]) => Math.min(fewest, own)));
  if (lost.length === 0 || isHalfway || lost.length <= Math.floor(copies / 2)) return undefined;
  const held = copies === 1 ? "one member" : `${copies} members`;
  return new Refused(
    "members get their rows again only while most of those that held a row are there",
    `${describeMembers(counted)}; the data of ${lost.join(", ")} are gone, and there are rows of which ${held} had a copy`,
    `attach the volumes that hold their data. If they are lost, so may be writes that were acknowledged: restore a backup in a new cluster. Or go on with what the others have: ${takenOut(lost, serving[0]![0])}`,
  );
};

/** Refuses to mend a ring while a member leaves it: that one waits for the lost one, and this for the end of that. */
const nobodyLeavesMeanwhile: Rule = (membership) => {
  const { counted } = membership;
  const lost = missingIn(membership);
  const halfOut = namesWhere(counted, (status) => status.is === "up" && status.state === "leaving");
  if (lost.length === 0 || halfOut.length === 0) return undefined;
  return new Refused(
    "a lost member gets its rows again only while nobody leaves",
    describeMembers(counted),
    `on ${halfOut.join(", ")} run \`sudo systemctl restart cassandra\`: it is in the ring as before then, and hands its rows over later. Then run \`pulumi up\` again`,
  );
};

/**
 * Refuses to mend a ring while a member that runs is down to another: it would be left out when they compare their rows,
 * and what it alone has of a write would be lost with the one that is gone.
 */
const theyCompareWithAll: Rule = (membership) => {
  const { counted } = membership;
  const lost = missingIn(membership);
  const isHidden = (status: Status, name: string) =>
    serves(status) && lettersIn(counted, name).some((letters) => !letters.startsWith("U"));
  const hidden = namesWhere(counted, isHidden);
  if (lost.length === 0 || hidden.length === 0) return undefined;
  return new Refused(
    "a lost member gets its rows again only while all others see each other",
    describeMembers(counted),
    `run \`pulumi up\` again if ${hidden.join(", ")} has just started; else let members reach each other at port 7000: \`sudo nodetool status\` on each shows whom it sees`,
  );
};

/**
 * Refuses to set aside what several members hold. A cut leaves at most one behind that has handed over its rows and does
 * not say so; several are rather the ring itself, and those that run another one.
 */
const oneAtMostWasLeftBehind: Rule = ({ counted, staying }) => {
  const left = namesAre(counted, "left");
  const behind = sightsWhere(staying, (status, name) => left.includes(name) && status.is === "down" && !status.left);
  if (behind.length < 2) return undefined;
  const [running] = namesAre(counted, "serves");
  return new Refused(
    "members with data that the ring does not know are not taken in",
    `${describeMembers(counted)}; the ring of ${running} does not have ${namesOf(behind).join(", ")}`,
    `find out whose rows are right: \`sudo nodetool status\` on ${running} shows the ring that runs. If it is that, ${madeAnew}, one member after another. If it is not, stop it with \`sudo systemctl stop cassandra\`, and move /var/lib/datastore/cassandra aside there`,
  );
};

/** Refuses to forget a member while none runs: that a person will not see it again does not say what it held. */
const nobodyIsForgottenByNone: Rule = ({ counted, forgotten }) =>
  forgotten.length > 0 &&
  namesAre(counted, "serves", "returns").length === 0 &&
  new Refused(
    "a member is forgotten only by a ring that runs",
    `${describeMembers(counted)}; ${forgotten.join(", ")} cannot be seen`,
    `start the server of ${forgotten.join(", ")}, or bring back another member that has data: what it held may be all that is left`,
  );

/** Refuses to have fewer members than each row is to be on. */
const eachRowKeepsItsCopies: Rule = ({ counted, staying, leaving }) => {
  const copies = copiesOf(counted);
  const isInIt = (_: Status, name: string) => hasPlace(counted, name);
  if (namesWhere(leaving, isInIt).length === 0 || staying.length >= copies) return undefined;
  return new Refused(
    "a cluster has at least as many members as a keyspace has copies of each row",
    `a keyspace has ${copies} copies, and ${staying.length} ${staying.length === 1 ? "member is" : "members are"} wanted; ${describeMembers(counted)}`,
    `keep ${copies} members; or run \`sudo nodetool repair --full\` on each member, lower the replication of the keyspace with ALTER KEYSPACE, and \`pulumi refresh\``,
  );
};

/**
 * Refuses to let a member leave whose rows have no room at the others. They go to the members of its own rack, where it
 * has any: Cassandra keeps the copies of a row in different racks.
 */
const othersHaveRoom: Rule = ({ staying, leaving }) => {
  const heirs = runningMembers(staying).filter(([, view]) => serves(view));
  const comes = new Map<string, number>();
  for (const [, { rack, space }] of runningMembers(leaving).filter(([, view]) => serves(view))) {
    const sameRack = heirs.filter(([, heir]) => heir.rack === rack);
    const takers = sameRack.length > 0 ? sameRack : heirs;
    for (const [name] of takers) comes.set(name, (comes.get(name) ?? 0) + (space?.held ?? 0) / takers.length);
  }
  // Compaction needs as much again for a moment.
  const isFull = ([name, { space }]: [string, RunningStatus]) =>
    space !== undefined && space.free < 2 * (comes.get(name) ?? 0);
  const full = heirs.filter(isFull);
  if (full.length === 0) return undefined;
  const rooms = full.map(
    ([name, { space }]) => `${name} would get about ${gib(comes.get(name)!)}, and has ${gib(space!.free)} free`,
  );
  return new Refused(
    "a member leaves only where the others have twice the room that its rows take",
    rooms.join("; "),
    "raise `volume.size` first, in a `pulumi up` of its own, or keep more members",
  );
};

const gib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(1)} GiB`;

/** Refuses to take a server away while another member does not serve: a row would be left without most of its copies. */
const allOthersServe: Rule = ({ counted, staying, replaced }) => {
  const idle = namesWhere(staying, (status, name) => !replaced.includes(name) && !serves(status));
  return replaced.length > 0 && othersServe(idle, describeMembers(counted));
};

/**
 * Refuses to move rows between members of different major versions, whose files the older one cannot read. `movers` are
 * the members that rows would come from or go to.
 */
export function noStreamBetweenMajors(
  { upgrades: hop, counted }: { upgrades: Record<string, MajorUpgrade>; counted: SightsOf<Status> },
  movers: string[],
): Refused | undefined {
  const serving = runningMembers(counted).filter(([, status]) => serves(status));
  const versions = new Set(serving.flatMap(([, { version }]) => version ?? []));
  const isMixed = versions.size > 1;
  const changes = namesOf(serving).flatMap((name) => (hop[name] ? [`${name} would get ${hop[name].to}`] : []));
  if (movers.length === 0 || (changes.length === 0 && !isMixed)) return undefined;
  const have = serving.map(([name, { version }]) => `${name} has ${version ?? "a version that nobody knows"}`);
  return new Refused(
    "rows move only between members of one major version",
    `${[...have, ...changes].join(", ")}; rows would move for ${movers.join(", ")}`,
    isMixed
      ? "bring all to one version first, and let nobody come or go until then. Where one of them is lost, give the others their image yourself, one after another, with `openstack server rebuild --image`; then `pulumi refresh` and `pulumi up`"
      : "let members come and go first, with the `version` and `image` that the others have, and change these in a `pulumi up` of its own",
  );
}
