import { planContextOf, planHostPreparation, type PlanContext as BasePlanContext } from "../../member/planContext";
import { namesWhere, type Statuses as StatusesOf } from "../../member/status";
import { membershipOf } from "../../member/membership";
import {
  inBatches,
  stepsWithoutMembers,
  maxUnavailableForQuorum,
  sequentialSteps,
  restartUnresponsiveSteps,
  parallelSteps,
  pendingChangeNote,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import type { Desired } from "../../planning/spec";
import { upgradePaths } from "./upgradePaths";
import { model } from "./model";
import { planShardRestarts } from "./restarts";
import { unmanagedNodeIds, checkTargetMemory, checkTargetVersions, checkSafety } from "./rules";
import {
  targetCanReadSource,
  ownershipAfterMoves,
  unfinishedMoves,
  desiredShards,
  ownershipAfterPromotions,
  type Shard,
} from "./shards";
import {
  describeMembers,
  isUpOrStarting,
  isClustered,
  hasYetToReport,
  membersInFailover,
  slotsByPrimary,
  shardOf,
  runningMembers,
  isReturningWithData,
  type HostStatus,
  type Status,
  type Statuses,
  type RunningStatus,
} from "./status";
import {
  countSlots,
  unionSlots,
  complementSlots,
  planRebalance,
  formatSlots,
  type Move,
  type Slots,
} from "./slots/slots";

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

/** The input of the planning phases, built after the safety checks have passed. */
interface PlanContext extends BasePlanContext<Status> {
  /** The desired members whose hosts are reachable. */
  guests: StatusesOf<Status & HostStatus>;
  /** The members that must leave and may still be serving. */
  gone: string[];
  /** The slots that each primary owns. */
  owned: ReadonlyMap<string, Slots>;
  /** Whether the cluster was bootstrapped, which means that every slot has an owner. */
  begun: boolean;
}

/**
 * Returns the steps from the observed state to the desired cluster, in which every shard has an equal share of the
 * slots. Unfinished moves are completed first, new members join before slots move, and a member leaves only when it
 * owns no slots. This function is pure.
 */
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = membershipOf(desired, observed, model.afterServerReplaced);
  if (desired.state === "stopped") return planStop(desired.members, membership.counted, observed);
  const refusal = checkSafety({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const { vendor = "redis" } = desired;
  const context = withSlotOwnership(
    planContextOf(desired, observed, membership, upgradePaths[vendor as keyof typeof upgradePaths]),
  );
  const preparation = prepareGuests(context);
  const returning = namesWhere(membership.counted, isReturningWithData);
  if (returning.length > 0 || membership.staying.some(([, { is }]) => is === "silent"))
    return [...preparation, ...planReturnToService(context, returning)];

  const shards = desiredShards(desired.members, membership.counted);
  const steps = [
    ...preparation,
    ...finishMoves(context),
    ...startEmptyMembers(context),
    ...bootstrap(context, shards),
    ...joinMembers(context, shards),
    ...changeCluster(context, shards),
  ];
  return steps.length > 0 || needsCleanup(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

const planStop = (members: string[], counted: Statuses, observed: Record<string, Status>): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => membersInFailover(counted).length === 0 && isStableMember(status, members),
    inOrder: (waiting) => replicasFirst(waiting, observed),
  });

/**
 * Returns whether the member is healthy, knows exactly as many nodes as there are members, and has no move or sync in
 * progress.
 */
const isStableMember = (status: Status, members: string[]): boolean =>
  status.is === "up" &&
  status.ok &&
  status.knows.length === members.length &&
  status.failed.length === 0 &&
  status.open.length === 0 &&
  (status.role === "primary" || status.linked);

/**
 * Orders the members for a shutdown. Replicas stop first, so that no failover happens and each primary keeps all
 * writes.
 */
function replicasFirst(waiting: string[], observed: Record<string, Status>): string[][] {
  const isPrimary = (name: string) => (observed[name] as Partial<RunningStatus>).role === "primary";
  return [waiting.filter((name) => !isPrimary(name)), waiting.filter(isPrimary)];
}

/** Adds slot ownership, the reachable members and the leaving members to the common planning context. */
function withSlotOwnership(context: BasePlanContext<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const owned = slotsByPrimary(counted);
  return {
    ...context,
    guests: staying.filter((member): member is [string, Status & HostStatus] => "installed" in member[1]),
    gone: namesWhere(counted, (status, name) => !desired.members.includes(name) && mayServe(status)),
    owned,
    begun: complementSlots(unionSlots(...owned.values())).length === 0,
  };
}

/**
 * Returns whether the member is running or would start again. A member that is marked as having left may still be
 * running, if its `leave` step was interrupted.
 */
const mayServe = (status: Status): boolean => isReturningWithData(status) || status.is === "up";

/**
 * Plans the pending resizes and rebuilds of members that are down, and the packages, volumes, files and users of all
 * members.
 */
function prepareGuests(context: PlanContext): Step<Action>[] {
  const { guests, counted } = context;
  const unsecured = namesWhere(guests, ({ secured }) => secured === false);
  return [
    ...planHostPreparation(context, { guests, mayRun: mayServe, evidence: describeMembers }),
    ...parallelSteps("secure", unsecured).map((step) => ({ ...step, ...pendingChangeNote("passwords", counted) })),
  ];
}

/**
 * Plans the start of the members that have data. Slot ownership is known only after they are up. Their addresses have
 * not changed, so they reconnect by themselves.
 */
function planReturnToService(context: PlanContext, returning: string[]): Step<Action>[] {
  const unconfigured = namesWhere(context.staying, (status) => status.is === "silent" && !status.configured);
  return [
    ...startReturning(returning, context.observed),
    ...restartUnresponsiveSteps(unconfigured),
    stepAfterReturn(context),
    ...announcePendingChanges(context),
  ];
}

/**
 * Plans the start of the given members. In a cluster that was stopped, the primaries start first, because the replicas
 * stopped earlier and lack the last writes.
 */
function startReturning(names: string[], observed: Record<string, Status>): Step<"start">[] {
  const isReplica = (name: string) => (observed[name] as Partial<HostStatus>).held === "replica";
  const others = names.filter((name) => !isReplica(name));
  const replicas = parallelSteps("start", names.filter(isReplica));
  return [...parallelSteps("start", others), ...replicas.map((step) => ({ ...step, argument: "replicas" }))];
}

/**
 * Returns the step that follows the start of the members with data. If all members were verified before and none is
 * leaving, it only verifies them. Otherwise the step names no members, because they depend on how far the interrupted
 * run got.
 */
function stepAfterReturn({ staying, gone, begun }: PlanContext): Step<"verify" | "bootstrap"> {
  const hadData = (status: Status) => "hasHadData" in status && status.hasHadData;
  const verified = namesWhere(staying, hadData);
  const isEveryMemberVerified = staying.every(
    ([, status]) => hadData(status) && (isUpOrStarting(status) || hasYetToReport(status)),
  );
  if (gone.length === 0 && isEveryMemberVerified) return { do: "verify", on: verified };
  return { do: begun || verified.length > 0 ? "verify" : "bootstrap", on: [] };
}

/**
 * Announces the pending moves, restarts, resizes, rebuilds and removals. They happen once all members are serving, and
 * their order is known only then.
 */
function announcePendingChanges({ staying, gone, pending, owned }: PlanContext): Step<Action>[] {
  const isAny = (predicate: (status: Status, name: string) => boolean) => namesWhere(staying, predicate).length > 0;
  return stepsWithoutMembers({
    move: gone.some((name) => countSlots(owned.get(name) ?? []) > 0),
    restart: isAny((status) => status.is === "up" && !status.current),
    resize: isAny(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in pending.rebuild),
    leave: gone.length > 0,
  });
}

/**
 * Plans the completion of unfinished moves. They come first, because some clients get CLUSTERDOWN for a half-moved
 * slot.
 */
const finishMoves = ({ begun, counted }: PlanContext): Step<"move">[] =>
  begun
    ? unfinishedMoves(counted)
        .filter((each) => targetCanReadSource(each, counted))
        .map(moveStep)
    : [];

/** Plans the start of members that are down without data. Members that once had data are cleaned first. */
function startEmptyMembers({ staying }: PlanContext): Step<"clean" | "start">[] {
  const used = namesWhere(staying, (status) => status.is === "down" && status.hasHadData);
  const down = namesWhere(staying, ({ is }) => is === "down");
  return [...parallelSteps("clean", used), ...parallelSteps("start", down)];
}

const bootstrap = ({ begun }: PlanContext, shards: Shard[]): Step<"bootstrap">[] =>
  begun ? [] : parallelSteps("bootstrap", shards.map(({ head }) => head).slice(0, 1));

/**
 * Plans a join for each member that is not in the cluster, or does not replicate its shard's primary. Members of one
 * shard join one at a time, because two full syncs at once would double the load on the primary.
 */
function joinMembers(context: PlanContext, shards: Shard[]): Step<"join">[] {
  const queues = shards.map((shard) =>
    [shard.head, ...shard.members.filter((name) => name !== shard.head)].filter(
      (name) => !needsNoJoin(context, shard, name),
    ),
  );
  const waves = Math.max(0, ...queues.map(({ length }) => length));
  return Array.from({ length: waves }, (_, wave) => queues.flatMap((names) => names.slice(wave, wave + 1))).flatMap(
    (names) => parallelSteps("join", names),
  );
}

/**
 * Returns whether a member needs no join: it is in the cluster and replicates its shard's primary, or another step will
 * make it so.
 */
function needsNoJoin(
  { observed, begun, upgrades, pending }: PlanContext,
  { head, instead = head }: Shard,
  name: string,
): boolean {
  const status = observed[name]!;
  if (!begun && name === head) return true;
  if (status.is !== "up") return false;
  // A replica that will be rebuilt with a newer version joins after the rebuild. Its primary may already run that
  // version, and then cannot sync an older replica.
  if (name !== head && name in upgrades && name in pending.rebuild) return true;
  if (!isClustered(status) || !isKnownToAll(status, observed)) return false;
  return name === instead || isReplicaOf(status, observed[instead]);
}

/** Returns whether every clustered member knows this node. Some may have forgotten it during an interrupted `leave`. */
const isKnownToAll = ({ id }: RunningStatus, observed: Record<string, Status>): boolean =>
  runningMembers(Object.entries(observed)).every(([, other]) => !isClustered(other) || other.knows.includes(id));

const isReplicaOf = ({ role, of }: RunningStatus, owner: Status | undefined): boolean =>
  role === "replica" && owner?.is === "up" && of === owner.id;

/** Plans the changes to a running cluster: promotions, slot moves, restarts and removals. */
function changeCluster(context: PlanContext, shards: Shard[]): Step<Action>[] {
  const { desired, counted, gone, owned, upgrades } = context;
  if (!context.begun) return [];
  const unfinished = unfinishedMoves(counted);
  const deferred = unfinished.filter((each) => !targetCanReadSource(each, counted));
  const afterUnfinished = ownershipAfterMoves(
    owned,
    unfinished.filter((each) => targetCanReadSource(each, counted)),
  );
  const beforeRebalance = ownershipAfterPromotions(ownershipAfterMoves(afterUnfinished, deferred), shards);
  const primaries = shards.map(({ head }) => head);
  const planned = planRebalance(beforeRebalance, primaries);
  const refusal =
    checkTargetMemory(planned, beforeRebalance, counted) ??
    checkTargetVersions([...deferred, ...planned], counted, upgrades);
  if (refusal) throw refusal;

  const isUpgrading = Object.keys(upgrades).length > 0;
  const ownedNow = ownershipAfterPromotions(afterUnfinished, shards);
  const queues = shards.map((shard) =>
    planShardRestarts(context, shard, !isUpgrading || countSlots(ownedNow.get(shard.head) ?? []) > 0),
  );
  const restarts = inBatches<Action>(
    queues.filter((rounds) => rounds.length > 0),
    Math.min(desired.maxUnavailable ?? 1, disruptionLimit(desired.members).most),
    ["promote"],
  );
  // Upgrades finish before slots move, because an older version cannot read the keys that a newer version sends.
  const changes = isUpgrading
    ? [...restarts, ...[...deferred, ...planned].map((each) => moveStep(betweenFinalPrimaries(each, shards, queues)))]
    : [...planned.map(moveStep), ...restarts];
  const successors = shards.filter(({ instead }) => instead !== undefined).map(({ head }) => head);
  // Replicas leave first. Otherwise they would replicate whichever member receives their primary's slots.
  const leavers = [...gone.filter((name) => !owned.has(name)), ...gone.filter((name) => owned.has(name))];
  return [...sequentialSteps<Action>("promote", successors), ...changes, ...sequentialSteps<Action>("leave", leavers)];
}

/** Redirects a move to the members that will be the primaries of its two shards after the restarts. */
function betweenFinalPrimaries({ from, to, slots }: Move<string>, shards: Shard[], queues: Step[][][]): Move<string> {
  const primaryOf = (name: string): string => {
    const index = shards.findIndex(({ head, instead }) => name === head || name === instead);
    const promotions = (queues[index] ?? []).flat().filter((step) => step.do === "promote");
    return promotions.at(-1)?.on[0] ?? shards[index]?.head ?? name;
  };
  return { from: primaryOf(from), to: primaryOf(to), slots };
}

const moveStep = ({ from, to, slots }: Move<string>): Step<"move"> => ({
  do: "move",
  on: [from],
  to,
  argument: formatSlots(slots),
  note: countSlots(slots) === 1 ? "1 slot" : `${countSlots(slots)} slots`,
});

/**
 * Returns whether a `verify` step is needed to clean up a stale volume marker, an unmanaged node or a slot that is
 * still marked as migrating.
 */
const needsCleanup = ({ guests, counted }: PlanContext): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held !== undefined) ||
  unmanagedNodeIds(counted).length > 0 ||
  runningMembers(counted).some(([, { open }]) => open.length > 0);

/**
 * Returns the number of members that may be unavailable at once, and the reason. If every shard has a replica, the
 * limit is one member per shard, because no primary has to stop. Otherwise the primaries must keep their majority even
 * if one more fails.
 */
export function disruptionLimit(members: string[]): { most: number; because: string } {
  const shards = [...new Set(members.map(shardOf))];
  const isAlone = (shard: number) => members.filter((name) => shardOf(name) === shard).length === 1;
  if (!shards.some(isAlone))
    return { most: shards.length, because: "only one member of each shard may be unavailable" };
  return maxUnavailableForQuorum(shards.length, "primaries without replicas");
}
