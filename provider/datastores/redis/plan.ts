import { planContextOf, prepareMembers, type PlanContext as OutlookOf } from "../../member/planContext";
import { namesWhere, type Statuses as SightsOf } from "../../member/status";
import { membershipOf } from "../../member/membership";
import {
  inBatches,
  announced,
  mostAway,
  oneByOne,
  restartsOfSilent,
  together,
  noteFor,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/stopping";
import type { Desired } from "../../planning/spec";
import { upgradePaths } from "./upgradePaths";
import { model } from "./model";
import { restartShard } from "./restarts";
import { strangers, tooMuch, toOlder, checkSafety } from "./rules";
import { canRead, movedBy, opened, shardsOf, takenOver, type Shard } from "./shards";
import {
  describeMembers,
  isAlive,
  isIn,
  isToTell,
  midway,
  ownedBy,
  shardOf,
  runningMembers,
  waits,
  type Prepared,
  type Status,
  type Statuses,
  type RunningStatus,
} from "./status";
import { count, joined, missing, moves, written, type Move, type Slots } from "./slots/slots";

export type Action =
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
interface PlanContext extends OutlookOf<Status> {
  /** Wanted members whose guests answer. */
  guests: SightsOf<Status & Prepared>;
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
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = membershipOf(desired, observed, model.afterServerReplaced);
  if (desired.state === "stopped") return stopInOrder(desired.members, membership.counted, observed);
  const refusal = checkSafety({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const { vendor = "redis" } = desired;
  const context = withSlots(
    planContextOf(desired, observed, membership, upgradePaths[vendor as keyof typeof upgradePaths]),
  );
  const preparation = prepareGuests(context);
  const returning = namesWhere(membership.counted, waits);
  if (returning.length > 0 || membership.staying.some(([, { is }]) => is === "silent"))
    return [...preparation, ...serveAgain(context, returning)];

  const shards = shardsOf(desired.members, membership.counted);
  const steps = [
    ...preparation,
    ...finishMoves(context),
    ...startNew(context),
    ...bootstrap(context, shards),
    ...joinMembers(context, shards),
    ...changeCluster(context, shards),
  ];
  return steps.length > 0 || isUntidy(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

const stopInOrder = (members: string[], counted: Statuses, observed: Record<string, Status>): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => midway(counted).length === 0 && isWhole(status, members),
    inOrder: (waiting) => inOrder(waiting, observed),
  });

/** In a cluster of just these, with nothing under way. */
const isWhole = (status: Status, members: string[]): boolean =>
  status.is === "up" &&
  status.ok &&
  status.knows.length === members.length &&
  status.failed.length === 0 &&
  status.open.length === 0 &&
  (status.role === "primary" || status.linked);

/** Replicas first, so that nobody takes over from a primary that stops: who is primary has all of the writes. */
function inOrder(waiting: string[], observed: Record<string, Status>): string[][] {
  const isPrimary = (name: string) => (observed[name] as Partial<RunningStatus>).role === "primary";
  return [waiting.filter((name) => !isPrimary(name)), waiting.filter(isPrimary)];
}

/** Adds to an outlook whose the slots are. */
function withSlots(context: OutlookOf<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const owned = ownedBy(counted);
  return {
    ...context,
    guests: staying.filter((member): member is [string, Status & Prepared] => "installed" in member[1]),
    gone: namesWhere(counted, (status, name) => !desired.members.includes(name) && mayServe(status)),
    owned,
    begun: missing(joined(...owned.values())).length === 0,
  };
}

/** Runs, or would again. One that is marked as having left may run still: a cut came before its end. */
const mayServe = (status: Status): boolean => waits(status) || status.is === "up";

/** Gives servers of members that are down what is due, and all members their packages, volumes, files and users. */
function prepareGuests(context: PlanContext): Step<Action>[] {
  const { guests, counted } = context;
  const unsecured = namesWhere(guests, ({ secured }) => secured === false);
  return [
    ...prepareMembers(context, { guests, mayRun: mayServe, evidence: describeMembers }),
    ...together("secure", unsecured).map((step) => ({ ...step, ...noteFor("passwords", counted) })),
  ];
}

/**
 * Has those that have data serve it again: whose the slots are is known only then. Addresses are as before, so they find
 * each other by themselves.
 */
function serveAgain(context: PlanContext, returning: string[]): Step<Action>[] {
  const unconfigured = namesWhere(context.staying, (status) => status.is === "silent" && !status.configured);
  return [
    ...startReturning(returning, context.observed),
    ...restartsOfSilent(unconfigured),
    lookAgain(context),
    ...announceDue(context),
  ];
}

/**
 * Of a cluster that was stopped the primaries first: its replicas lack the writes between their own stop and that of
 * their primary.
 */
function startReturning(names: string[], observed: Record<string, Status>): Step<"start">[] {
  const isReplica = (name: string) => (observed[name] as Partial<Prepared>).held === "replica";
  const others = names.filter((name) => !isReplica(name));
  const replicas = together("start", names.filter(isReplica));
  return [...together("start", others), ...replicas.map((step) => ({ ...step, argument: "replicas" }))];
}

/**
 * What comes after those that have data serve it again: nothing where these are all and were verified. Else it depends
 * on how far a run that was cut had come.
 */
function lookAgain({ staying, gone, begun }: PlanContext): Step<"verify" | "bootstrap"> {
  const hadData = (status: Status) => "hasHadData" in status && status.hasHadData;
  const verified = namesWhere(staying, hadData);
  const isAll = staying.every(([, status]) => hadData(status) && (isAlive(status) || isToTell(status)));
  if (gone.length === 0 && isAll) return { do: "verify", on: verified };
  return { do: begun || verified.length > 0 ? "verify" : "bootstrap", on: [] };
}

/**
 * Says what else is due. Others that are to restart, whose servers are to be others, or who leave, do so once all serve:
 * whom first is seen only then.
 */
function announceDue({ staying, gone, pending, owned }: PlanContext): Step<Action>[] {
  const isAny = (holds: (status: Status, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  return announced({
    move: gone.some((name) => count(owned.get(name) ?? []) > 0),
    restart: isAny((status) => status.is === "up" && !status.current),
    resize: isAny(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in pending.rebuild),
    leave: gone.length > 0,
  });
}

/** First: until a slot has come where it was going, some clients are told that nobody serves it. */
const finishMoves = ({ begun, counted }: PlanContext): Step<"move">[] =>
  begun
    ? opened(counted)
        .filter((each) => canRead(each, counted))
        .map(move)
    : [];

/** Starts members that are down without data, and takes away what a cut left of another life. */
function startNew({ staying }: PlanContext): Step<"clean" | "start">[] {
  const used = namesWhere(staying, (status) => status.is === "down" && status.hasHadData);
  const down = namesWhere(staying, ({ is }) => is === "down");
  return [...together("clean", used), ...together("start", down)];
}

const bootstrap = ({ begun }: PlanContext, shards: Shard[]): Step<"bootstrap">[] =>
  begun ? [] : together("bootstrap", shards.map(({ head }) => head).slice(0, 1));

/**
 * Joins members that are not in yet, or do not follow who owns their shard's slots: one of each shard at a time, for who
 * gives its data to two has twice the work.
 */
function joinMembers(context: PlanContext, shards: Shard[]): Step<"join">[] {
  const queues = shards.map((shard) =>
    [shard.head, ...shard.members.filter((name) => name !== shard.head)].filter(
      (name) => !isSettled(context, shard, name),
    ),
  );
  const waves = Math.max(0, ...queues.map(({ length }) => length));
  return Array.from({ length: waves }, (_, wave) => queues.flatMap((names) => names.slice(wave, wave + 1))).flatMap(
    (names) => together("join", names),
  );
}

/** Whether a member is in the cluster and follows who owns its shard's slots, or comes to that without a join. */
function isSettled(
  { observed, begun, upgrades: hop, pending }: PlanContext,
  { head, instead = head }: Shard,
  name: string,
): boolean {
  const status = observed[name]!;
  if (!begun && name === head) return true;
  if (status.is !== "up") return false;
  // Who is to get a later version joins with that: its primary may have it already, and then has nothing to give to an
  // older one.
  if (name !== head && name in hop && name in pending.rebuild) return true;
  if (!isIn(status) || !isKnownToAll(status, observed)) return false;
  return name === instead || follows(status, observed[instead]);
}

/** Whether all members of the cluster know a member: one that was leaving is forgotten by some already. */
const isKnownToAll = ({ id }: RunningStatus, observed: Record<string, Status>): boolean =>
  runningMembers(Object.entries(observed)).every(([, other]) => !isIn(other) || other.knows.includes(id));

const follows = ({ role, of }: RunningStatus, owner: Status | undefined): boolean =>
  role === "replica" && owner?.is === "up" && of === owner.id;

/** Changes a cluster that runs: whose the slots are, who is in it, and what each runs with. */
function changeCluster(context: PlanContext, shards: Shard[]): Step<Action>[] {
  const { desired, counted, gone, owned, upgrades: hop } = context;
  if (!context.begun) return [];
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
    restartShard(context, shard, !upgrades || count(ownedNow.get(shard.head) ?? []) > 0),
  );
  const restarts = inBatches<Action>(
    queues.filter((rounds) => rounds.length > 0),
    Math.min(desired.maxUnavailable ?? 1, disruptionLimit(desired.members).most),
    ["promote"],
  );
  // What a later version sends an earlier one cannot read: upgrades end before slots move.
  const changes = upgrades
    ? [...restarts, ...[...late, ...planned].map((each) => move(amongPrimaries(each, shards, queues)))]
    : [...planned.map(move), ...restarts];
  const heirs = shards.filter(({ instead }) => instead !== undefined).map(({ head }) => head);
  // Replicas first: they would follow whoever gets the slots of their primary.
  const leavers = [...gone.filter((name) => !owned.has(name)), ...gone.filter((name) => owned.has(name))];
  return [...oneByOne<Action>("promote", heirs), ...changes, ...oneByOne<Action>("leave", leavers)];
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
  argument: written(slots),
  note: count(slots) === 1 ? "1 slot" : `${count(slots)} slots`,
});

/**
 * Whether something is left to tidy: a member without its mark, a node that is no member, a slot that is still said to
 * be on its way.
 */
const isUntidy = ({ guests, counted }: PlanContext): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held !== undefined) ||
  strangers(counted).length > 0 ||
  runningMembers(counted).some(([, { open }]) => open.length > 0);

/**
 * How many members may be away at a time, and why no more: one of each shard. With a replica in each none of them is a
 * primary, of which no more may be away than leaves a majority, with one more that fails.
 */
export function disruptionLimit(members: string[]): { most: number; because: string } {
  const shards = [...new Set(members.map(shardOf))];
  const isAlone = (shard: number) => members.filter((name) => shardOf(name) === shard).length === 1;
  if (!shards.some(isAlone)) return { most: shards.length, because: "one of each shard may be away" };
  return mostAway(shards.length, "primaries without replicas");
}
