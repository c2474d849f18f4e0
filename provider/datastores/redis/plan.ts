import { outlookOf, prepareMembers, type Outlook as OutlookOf } from "../../member/outlook";
import { namesWhere, type Sights as SightsOf } from "../../member/sight";
import { situationOf } from "../../member/situation";
import {
  abreast,
  announced,
  mostAway,
  oneByOne,
  restartsOfSilent,
  together,
  told,
  type Step,
} from "../../planning/step";
import { rest } from "../../planning/stopping";
import type { Wanted } from "../../planning/topology";
import { hops } from "./hops";
import { model } from "./memory";
import { restartShard } from "./restarts";
import { strangers, tooMuch, toOlder, unsafe } from "./rules";
import { canRead, movedBy, opened, shardsOf, takenOver, type Shard } from "./shards";
import {
  evidence,
  isAlive,
  isIn,
  isToTell,
  midway,
  ownedBy,
  shardOf,
  ups,
  waits,
  type Prepared,
  type Sight,
  type Sights,
  type Up,
} from "./sight";
import { count, joined, missing, moves, written, type Move, type Slots } from "./slots";

export type Do =
  | "install"
  | "mount"
  | "configure"
  | "secure"
  | "clean"
  | "start"
  | "bootstrap"
  | "join"
  | "move"
  | "promote"
  | "leave"
  | "restart"
  | "resize"
  | "rebuild"
  | "hold"
  | "verify";

/** What the phases of a plan go by, once nothing forbids one. */
interface Outlook extends OutlookOf<Sight> {
  /** Wanted members whose guests answer. */
  guests: SightsOf<Sight & Prepared>;
  /** Members that are to leave and may still serve. */
  gone: string[];
  /** What each primary owns. */
  owned: ReadonlyMap<string, Slots>;
  /** Whether every slot is owned: the cluster was begun. */
  begun: boolean;
}

/**
 * Pure: the steps from what is seen to a cluster of the wanted members, in which each shard's members hold the same
 * slots and all shards as many. Who comes joins before slots move; who goes leaves when it owns none. A slot that is on
 * its way gets there first.
 */
export function plan(wanted: Wanted, seen: Record<string, Sight>): Step<Do>[] {
  const situation = situationOf(wanted, seen, model.afterServerReplaced);
  if (wanted.state === "stopped") return stopInOrder(wanted.members, situation.counted, seen);
  const refusal = unsafe({ ...situation, replaced: wanted.replace ?? [] });
  if (refusal) throw refusal;

  const { vendor = "redis" } = wanted;
  const outlook = withSlots(outlookOf(wanted, seen, situation, hops[vendor as keyof typeof hops]));
  const preparation = prepareGuests(outlook);
  const returning = namesWhere(situation.counted, waits);
  if (returning.length > 0 || situation.staying.some(([, { is }]) => is === "silent"))
    return [...preparation, ...serveAgain(outlook, returning)];

  const shards = shardsOf(wanted.members, situation.counted);
  const steps = [
    ...preparation,
    ...finishMoves(outlook),
    ...startNew(outlook),
    ...bootstrap(outlook, shards),
    ...joinMembers(outlook, shards),
    ...changeCluster(outlook, shards),
  ];
  return steps.length > 0 || isUntidy(outlook) ? [...steps, { do: "verify", on: wanted.members }] : [];
}

const stopInOrder = (members: string[], counted: Sights, seen: Record<string, Sight>): Step<"hold">[] =>
  rest({
    members,
    sights: counted,
    evidence: evidence(counted),
    isIn: (sight) => midway(counted).length === 0 && isWhole(sight, members),
    inOrder: (waiting) => inOrder(waiting, seen),
  });

/** In a cluster of just these, with nothing under way. */
const isWhole = (sight: Sight, members: string[]): boolean =>
  sight.is === "up" &&
  sight.ok &&
  sight.knows.length === members.length &&
  sight.failed.length === 0 &&
  sight.open.length === 0 &&
  (sight.role === "primary" || sight.linked);

/** Replicas first, so that nobody takes over from a primary that stops: who is primary has all of the writes. */
function inOrder(waiting: string[], seen: Record<string, Sight>): string[][] {
  const isPrimary = (name: string) => (seen[name] as Partial<Up>).role === "primary";
  return [waiting.filter((name) => !isPrimary(name)), waiting.filter(isPrimary)];
}

/** Adds to an outlook whose the slots are. */
function withSlots(outlook: OutlookOf<Sight>): Outlook {
  const { wanted, staying, counted } = outlook;
  const owned = ownedBy(counted);
  return {
    ...outlook,
    guests: staying.filter((member): member is [string, Sight & Prepared] => "installed" in member[1]),
    gone: namesWhere(counted, (sight, name) => !wanted.members.includes(name) && mayServe(sight)),
    owned,
    begun: missing(joined(...owned.values())).length === 0,
  };
}

/** Runs, or would again. One that is marked as having left may run still: a cut came before its end. */
const mayServe = (sight: Sight): boolean => waits(sight) || sight.is === "up";

/** Gives servers of members that are down what is due, and all members their packages, volumes, files and users. */
function prepareGuests(outlook: Outlook): Step<Do>[] {
  const { guests, counted } = outlook;
  const unsecured = namesWhere(guests, ({ secured }) => secured === false);
  return [
    ...prepareMembers(outlook, { guests, mayRun: mayServe, evidence }),
    ...together("secure", unsecured).map((step) => ({ ...step, ...told("passwords", counted) })),
  ];
}

/**
 * Has those that have data serve it again: whose the slots are is known only then. Addresses are as before, so they find
 * each other by themselves.
 */
function serveAgain(outlook: Outlook, returning: string[]): Step<Do>[] {
  const unconfigured = namesWhere(outlook.staying, (sight) => sight.is === "silent" && !sight.configured);
  return [
    ...startReturning(returning, outlook.seen),
    ...restartsOfSilent(unconfigured),
    lookAgain(outlook),
    ...announceDue(outlook),
  ];
}

/**
 * Of a cluster that was stopped the primaries first: its replicas lack the writes between their own stop and that of
 * their primary.
 */
function startReturning(names: string[], seen: Record<string, Sight>): Step<"start">[] {
  const isReplica = (name: string) => (seen[name] as Partial<Prepared>).held === "replica";
  const others = names.filter((name) => !isReplica(name));
  const replicas = together("start", names.filter(isReplica));
  return [...together("start", others), ...replicas.map((step) => ({ ...step, what: "replicas" }))];
}

/**
 * What comes after those that have data serve it again: nothing where these are all and were verified. Else it depends
 * on how far a run that was cut had come.
 */
function lookAgain({ staying, gone, begun }: Outlook): Step<"verify" | "bootstrap"> {
  const hadData = (sight: Sight) => "hasHadData" in sight && sight.hasHadData;
  const verified = namesWhere(staying, hadData);
  const isAll = staying.every(([, sight]) => hadData(sight) && (isAlive(sight) || isToTell(sight)));
  if (gone.length === 0 && isAll) return { do: "verify", on: verified };
  return { do: begun || verified.length > 0 ? "verify" : "bootstrap", on: [] };
}

/**
 * Says what else is due. Others that are to restart, whose servers are to be others, or who leave, do so once all serve:
 * whom first is seen only then.
 */
function announceDue({ staying, gone, due, owned }: Outlook): Step<Do>[] {
  const isAny = (holds: (sight: Sight, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  return announced({
    move: gone.some((name) => count(owned.get(name) ?? []) > 0),
    restart: isAny((sight) => sight.is === "up" && !sight.current),
    resize: isAny(({ is }, name) => is !== "down" && name in due.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in due.rebuild),
    leave: gone.length > 0,
  });
}

/** First: until a slot has come where it was going, some clients are told that nobody serves it. */
const finishMoves = ({ begun, counted }: Outlook): Step<"move">[] =>
  begun
    ? opened(counted)
        .filter((each) => canRead(each, counted))
        .map(move)
    : [];

/** Starts members that are down without data, and takes away what a cut left of another life. */
function startNew({ staying }: Outlook): Step<"clean" | "start">[] {
  const used = namesWhere(staying, (sight) => sight.is === "down" && sight.hasHadData);
  const down = namesWhere(staying, ({ is }) => is === "down");
  return [...together("clean", used), ...together("start", down)];
}

const bootstrap = ({ begun }: Outlook, shards: Shard[]): Step<"bootstrap">[] =>
  begun ? [] : together("bootstrap", shards.map(({ head }) => head).slice(0, 1));

/**
 * Joins members that are not in yet, or do not follow who owns their shard's slots: one of each shard at a time, for who
 * gives its data to two has twice the work.
 */
function joinMembers(outlook: Outlook, shards: Shard[]): Step<"join">[] {
  const queues = shards.map((shard) =>
    [shard.head, ...shard.members.filter((name) => name !== shard.head)].filter(
      (name) => !isSettled(outlook, shard, name),
    ),
  );
  const waves = Math.max(0, ...queues.map(({ length }) => length));
  return Array.from({ length: waves }, (_, wave) => queues.flatMap((names) => names.slice(wave, wave + 1))).flatMap(
    (names) => together("join", names),
  );
}

/** Whether a member is in the cluster and follows who owns its shard's slots, or comes to that without a join. */
function isSettled({ seen, begun, hop, due }: Outlook, { head, instead = head }: Shard, name: string): boolean {
  const sight = seen[name]!;
  if (!begun && name === head) return true;
  if (sight.is !== "up") return false;
  // Who is to get a later version joins with that: its primary may have it already, and then has nothing to give to an
  // older one.
  if (name !== head && name in hop && name in due.rebuild) return true;
  if (!isIn(sight) || !isKnownToAll(sight, seen)) return false;
  return name === instead || follows(sight, seen[instead]);
}

/** Whether all members of the cluster know a member: one that was leaving is forgotten by some already. */
const isKnownToAll = ({ id }: Up, seen: Record<string, Sight>): boolean =>
  ups(Object.entries(seen)).every(([, other]) => !isIn(other) || other.knows.includes(id));

const follows = ({ role, of }: Up, owner: Sight | undefined): boolean =>
  role === "replica" && owner?.is === "up" && of === owner.id;

/** Changes a cluster that runs: whose the slots are, who is in it, and what each runs with. */
function changeCluster(outlook: Outlook, shards: Shard[]): Step<Do>[] {
  const { wanted, counted, gone, owned, hop } = outlook;
  if (!outlook.begun) return [];
  const underWay = opened(counted);
  const late = underWay.filter((each) => !canRead(each, counted));
  const now = movedBy(
    owned,
    underWay.filter((each) => canRead(each, counted)),
  );
  const then = takenOver(movedBy(now, late), shards);
  const heads = shards.map(({ head }) => head);
  const planned = moves(then, heads);
  const refusal = tooMuch(planned, then, counted) ?? toOlder([...late, ...planned], counted, hop);
  if (refusal) throw refusal;

  const upgrades = Object.keys(hop).length > 0;
  const ownedNow = takenOver(now, shards);
  const queues = shards.map((shard) =>
    restartShard(outlook, shard, !upgrades || count(ownedNow.get(shard.head) ?? []) > 0),
  );
  const restarts = abreast<Do>(
    queues.filter((rounds) => rounds.length > 0),
    Math.min(wanted.maxUnavailable ?? 1, mayBeAway(wanted.members).most),
    ["promote"],
  );
  // What a later version sends an earlier one cannot read: upgrades end before slots move.
  const changes = upgrades
    ? [...restarts, ...[...late, ...planned].map((each) => move(amongPrimaries(each, shards, queues)))]
    : [...planned.map(move), ...restarts];
  const heirs = shards.filter(({ instead }) => instead !== undefined).map(({ head }) => head);
  // Replicas first: they would follow whoever gets the slots of their primary.
  const leavers = [...gone.filter((name) => !owned.has(name)), ...gone.filter((name) => owned.has(name))];
  return [...oneByOne<Do>("promote", heirs), ...changes, ...oneByOne<Do>("leave", leavers)];
}

/** The same move, from and to who is the primary of each shard once its members were restarted. */
function amongPrimaries({ from, to, slots }: Move<string>, shards: Shard[], queues: Step[][][]): Move<string> {
  const primaryOf = (name: string): string => {
    const index = shards.findIndex(({ head, instead }) => name === head || name === instead);
    const promotions = (queues[index] ?? []).flat().filter((step) => step.do === "promote");
    return promotions.at(-1)?.on[0] ?? shards[index]?.head ?? name;
  };
  return { from: primaryOf(from), to: primaryOf(to), slots };
}

const move = ({ from, to, slots }: Move<string>): Step<"move"> => ({
  do: "move",
  on: [from],
  to,
  what: written(slots),
  words: count(slots) === 1 ? "1 slot" : `${count(slots)} slots`,
});

/**
 * Whether something is left to tidy: a member without its mark, a node that is no member, a slot that is still said to
 * be on its way.
 */
const isUntidy = ({ guests, counted }: Outlook): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held !== undefined) ||
  strangers(counted).length > 0 ||
  ups(counted).some(([, { open }]) => open.length > 0);

/**
 * How many members may be away at a time, and why no more: one of each shard. With a replica in each none of them is a
 * primary, of which no more may be away than leaves a majority, with one more that fails.
 */
export function mayBeAway(members: string[]): { most: number; because: string } {
  const shards = [...new Set(members.map(shardOf))];
  const isAlone = (shard: number) => members.filter((name) => shardOf(name) === shard).length === 1;
  if (!shards.some(isAlone)) return { most: shards.length, because: "one of each shard may be away" };
  return mostAway(shards.length, "primaries without replicas");
}
