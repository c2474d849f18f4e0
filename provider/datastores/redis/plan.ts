import { planContextOf, planHostPreparation, type PlanContext as BasePlanContext } from "../../member/planContext";
import { memberNamesWhere, type Statuses as StatusesOf } from "../../member/status";
import { groupMembersForPlanning } from "../../member/membership";
import {
  batchRollingUpdateSteps,
  buildPlaceholderSteps,
  maxUnavailableForQuorum,
  sequentialSteps,
  stepsToRestartUnresponsive,
  parallelSteps,
  stepNoteForPendingChange,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import type { DesiredClusterState } from "../../planning/spec";
import { upgradePaths } from "./upgradePaths";
import { memberStatusModel } from "./model";
import { planShardRestarts } from "./restarts";
import { unmanagedNodeIds, checkMoveTargetsHaveMemory, checkMoveTargetVersions, checkSafetyRules } from "./rules";
import {
  canTargetReadSourceKeys,
  slotOwnersAfterMoves,
  findUnfinishedSlotMoves,
  desiredShards,
  slotOwnersAfterPromotions,
  type Shard,
} from "./shards";
import {
  describeMembers,
  isUpOrStarting,
  hasJoinedCluster,
  isClusterRoleUnknown,
  membersInFailover,
  slotsByPrimary,
  shardOf,
  runningMembers,
  willComeUpWithData,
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
  /** The members that are being removed and are still running, or would start again. */
  gone: string[];
  /** The slots that each primary owns. */
  owned: ReadonlyMap<string, Slots>;
  /** Whether the cluster was bootstrapped, which means that every slot has an owner. */
  begun: boolean;
}

/**
 * Returns the steps that turn the observed cluster into the desired one, in which every shard has an equal share of the
 * slots. This function is pure.
 *
 * Interrupted slot migrations are completed first. New members join before the slots are rebalanced. A member is
 * removed only when it owns no slots.
 */
export function planClusterChanges(desired: DesiredClusterState, observed: Record<string, Status>): Step<Action>[] {
  const membership = groupMembersForPlanning(desired, observed, memberStatusModel.afterServerReplaced);
  if (desired.state === "stopped") return planStop(desired.members, membership.counted, observed);
  const refusal = checkSafetyRules({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const { vendor = "redis" } = desired;
  const context = withSlotOwnership(
    planContextOf(desired, observed, membership, upgradePaths[vendor as keyof typeof upgradePaths]),
  );
  const preparation = prepareGuests(context);
  const returning = memberNamesWhere(membership.counted, willComeUpWithData);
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
 * Returns whether a member is a healthy and idle part of the cluster. All of these must hold:
 *
 * - It reports `cluster_state:ok` and no failed node.
 * - It knows exactly one node per member.
 * - It has no slot migration or replica sync in progress.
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

/** Extends the common planning context with slot ownership, the reachable members and the members to remove. */
function withSlotOwnership(context: BasePlanContext<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const owned = slotsByPrimary(counted);
  return {
    ...context,
    guests: staying.filter((member): member is [string, Status & HostStatus] => "installed" in member[1]),
    gone: memberNamesWhere(counted, (status, name) => !desired.members.includes(name) && mayServe(status)),
    owned,
    begun: complementSlots(unionSlots(...owned.values())).length === 0,
  };
}

/**
 * Returns whether the member's server is running or would start again. A running server counts even if its volume says
 * that the member was removed, because the `leave` step may have been interrupted before the stop.
 */
const mayServe = (status: Status): boolean => willComeUpWithData(status) || status.is === "up";

/**
 * Plans the steps that prepare the members' hosts: packages, volumes, configuration files and the clients' ACL user.
 * Also plans the pending resizes and rebuilds of members that are down.
 */
function prepareGuests(context: PlanContext): Step<Action>[] {
  const { guests, counted } = context;
  const unsecured = memberNamesWhere(guests, ({ secured }) => secured === false);
  return [
    ...planHostPreparation(context, { guests, mayRun: mayServe, evidence: describeMembers }),
    ...parallelSteps("secure", unsecured).map((step) => ({
      ...step,
      ...stepNoteForPendingChange("passwords", counted),
    })),
  ];
}

/**
 * Plans the steps that bring members back into service.
 *
 * - Members with data are started. They need no `join`, because they keep their addresses and reconnect by themselves.
 * - Unresponsive members with an outdated configuration are restarted.
 * - All other changes get only placeholder steps, because slot ownership is unknown until the members are up.
 */
function planReturnToService(context: PlanContext, returning: string[]): Step<Action>[] {
  const unconfigured = memberNamesWhere(context.staying, (status) => status.is === "silent" && !status.configured);
  return [
    ...startReturning(returning, context.observed),
    ...stepsToRestartUnresponsive(unconfigured),
    stepAfterReturn(context),
    ...announcePendingChanges(context),
  ];
}

/**
 * Plans the `start` steps of the given members. If the whole cluster was stopped, the primaries start first. The
 * replicas were stopped earlier, so they lack the last writes.
 */
function startReturning(names: string[], observed: Record<string, Status>): Step<"start">[] {
  const isReplica = (name: string) => (observed[name] as Partial<HostStatus>).held === "replica";
  const others = names.filter((name) => !isReplica(name));
  const replicas = parallelSteps("start", names.filter(isReplica));
  return [...parallelSteps("start", others), ...replicas.map((step) => ({ ...step, argument: "replicas" }))];
}

/**
 * Returns the `verify` or `bootstrap` step that follows the start of the members that have data.
 *
 * Usually this is `verify` on all members. It is a placeholder step with no members if a member is being removed, or
 * has never passed `verify`. In those cases the step's members are known only once the cluster is running.
 */
function stepAfterReturn({ staying, gone, begun }: PlanContext): Step<"verify" | "bootstrap"> {
  const hadData = (status: Status) => "hasHadData" in status && status.hasHadData;
  const verified = memberNamesWhere(staying, hadData);
  const isEveryMemberVerified = staying.every(
    ([, status]) => hadData(status) && (isUpOrStarting(status) || isClusterRoleUnknown(status)),
  );
  if (gone.length === 0 && isEveryMemberVerified) return { do: "verify", on: verified };
  return { do: begun || verified.length > 0 ? "verify" : "bootstrap", on: [] };
}

/**
 * Returns placeholder steps that show the pending slot migrations, restarts, resizes, rebuilds and removals in a
 * preview. These steps name no members, because their order is known only once all members are serving.
 */
function announcePendingChanges({ staying, gone, pending, owned }: PlanContext): Step<Action>[] {
  const isAny = (predicate: (status: Status, name: string) => boolean) =>
    memberNamesWhere(staying, predicate).length > 0;
  return buildPlaceholderSteps({
    move: gone.some((name) => countSlots(owned.get(name) ?? []) > 0),
    restart: isAny((status) => status.is === "up" && !status.current),
    resize: isAny(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in pending.rebuild),
    leave: gone.length > 0,
  });
}

/**
 * Plans the steps that complete interrupted slot migrations. These steps run before other cluster changes, because some
 * clients get CLUSTERDOWN for a half-migrated slot.
 */
const finishMoves = ({ begun, counted }: PlanContext): Step<"move">[] =>
  begun
    ? findUnfinishedSlotMoves(counted)
        .filter((each) => canTargetReadSourceKeys(each, counted))
        .map(moveStep)
    : [];

/** Plans the start of members that are down without data. A member that lost its data is first reset to a new node. */
function startEmptyMembers({ staying }: PlanContext): Step<"clean" | "start">[] {
  const used = memberNamesWhere(staying, (status) => status.is === "down" && status.hasHadData);
  const down = memberNamesWhere(staying, ({ is }) => is === "down");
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
 * Returns whether a member can skip the `join` step. That is the case if it is already in the cluster with the right
 * role, or if another step will add it.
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
  if (!hasJoinedCluster(status) || !isKnownToAll(status, observed)) return false;
  return name === instead || isReplicaOf(status, observed[instead]);
}

/**
 * Returns whether every member of the cluster knows this node. After an interrupted removal, some members may already
 * have run `CLUSTER FORGET` for it.
 */
const isKnownToAll = ({ id }: RunningStatus, observed: Record<string, Status>): boolean =>
  runningMembers(Object.entries(observed)).every(([, other]) => !hasJoinedCluster(other) || other.knows.includes(id));

const isReplicaOf = ({ role, of }: RunningStatus, owner: Status | undefined): boolean =>
  role === "replica" && owner?.is === "up" && of === owner.id;

/** Plans the changes to a running cluster: promotions, slot moves, restarts and removals. */
function changeCluster(context: PlanContext, shards: Shard[]): Step<Action>[] {
  const { desired, counted, gone, owned, upgrades } = context;
  if (!context.begun) return [];
  const unfinished = findUnfinishedSlotMoves(counted);
  const deferred = unfinished.filter((each) => !canTargetReadSourceKeys(each, counted));
  const afterUnfinished = slotOwnersAfterMoves(
    owned,
    unfinished.filter((each) => canTargetReadSourceKeys(each, counted)),
  );
  const beforeRebalance = slotOwnersAfterPromotions(slotOwnersAfterMoves(afterUnfinished, deferred), shards);
  const primaries = shards.map(({ head }) => head);
  const planned = planRebalance(beforeRebalance, primaries);
  const refusal =
    checkMoveTargetsHaveMemory(planned, beforeRebalance, counted) ??
    checkMoveTargetVersions([...deferred, ...planned], counted, upgrades);
  if (refusal) throw refusal;

  const isUpgrading = Object.keys(upgrades).length > 0;
  const ownedNow = slotOwnersAfterPromotions(afterUnfinished, shards);
  const queues = shards.map((shard) =>
    planShardRestarts(context, shard, !isUpgrading || countSlots(ownedNow.get(shard.head) ?? []) > 0),
  );
  const restarts = batchRollingUpdateSteps<Action>(
    queues.filter((rounds) => rounds.length > 0),
    Math.min(desired.maxUnavailable ?? 1, maxUnavailableMembers(desired.members).most),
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

/**
 * Rewrites a slot migration so that its source and target are the members that will be primaries after the rolling
 * restart.
 */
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
 * Returns whether a `verify` step is needed even if nothing else changes. That step cleans up:
 *
 * - a volume marker that does not say yet that the member has data, or still says that it is removed or stopped;
 * - a node in `CLUSTER NODES` that belongs to no member;
 * - a slot that is still marked as migrating.
 */
const needsCleanup = ({ guests, counted }: PlanContext): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held !== undefined) ||
  unmanagedNodeIds(counted).length > 0 ||
  runningMembers(counted).some(([, { open }]) => open.length > 0);

/**
 * Returns how many members may be unavailable at once, and the reason for that limit.
 *
 * - If every shard has a replica, the limit is one member per shard. A primary hands over to a replica before it stops,
 *   so every shard keeps a primary.
 * - If a shard has no replica, its primary must stop. The limit then keeps a majority of the primaries running, even if
 *   one more fails.
 */
export function maxUnavailableMembers(members: string[]): { most: number; because: string } {
  const shards = [...new Set(members.map(shardOf))];
  const isAlone = (shard: number) => members.filter((name) => shardOf(name) === shard).length === 1;
  if (!shards.some(isAlone))
    return { most: shards.length, because: "only one member of each shard may be unavailable" };
  return maxUnavailableForQuorum(shards.length, "primaries without replicas");
}
