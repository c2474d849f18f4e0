import {
  isAwaitingInPlaceUpgrade,
  planContextOf,
  planHostPreparation,
  type PlanContext as BasePlanContext,
} from "../../member/planContext";
import { memberNamesWhere, type Statuses as StatusesOf } from "../../member/status";
import { groupMembersForPlanning, type Membership } from "../../member/membership";
import {
  buildPlaceholderSteps,
  stepsToRestartUnresponsive,
  parallelSteps,
  stepNoteForPendingChange,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import type { DesiredClusterState } from "../../planning/spec";
import { memberToRecoverFrom, hasLostMajority, predictStatusesAfterRecovery } from "./decision";
import { upgradePaths } from "./upgradePaths";
import {
  planShardAdditions,
  planCleanupOfRejoiningMembers,
  planReplicaSetJoins,
  planMemberRemovals,
} from "./membership";
import { memberStatusModel } from "./model";
import { planBalancerPauseOrResume, planRollingRestart } from "./restarts";
import { memberGroupNameOf, memberHasDataVolume, roleOf, type Role } from "./roles";
import { checkSafetyRules, checkRunningClusterCanChange } from "./rules";
import { membersInReplicaSetConfig, groupIntoReplicaSets, shardingStateOf, type ReplicaSet } from "./sets";
import {
  describeMemberStatuses,
  isStartingOrCanStart,
  isServingClients,
  runningMembers,
  type HostStatus,
  type ShardingState,
  type Status,
  type Statuses,
  type RunningStatus,
} from "./status";

export type Action =
  | "install"
  | "mount"
  | "configure"
  /** Starts MongoDB with the member's existing data. Clears the volume's flag that marks the member as removed. */
  | "start"
  /** Sets the desired administrator password of a replica set. Runs on the primary. */
  | "secure"
  | "clean"
  /** Initiates the config servers or a plain replica set with a single member, and creates the `admin` user. */
  | "bootstrap"
  /** Initiates a shard's replica set with a single member, and creates the `admin` user. */
  | "initiate"
  /** Forces a reconfiguration that makes the member chosen by the user the only voter of its replica set. */
  | "recover"
  /** Removes the member named in `argument` from its replica set. Runs on the primary. */
  | "remove"
  /** Revokes the vote of a member that has fallen off the oplog, stops it, and moves its data aside. */
  | "reset"
  /**
   * Adds a member to its replica set. Each change is committed before the next one is made:
   *
   * 1. If the member has lost its data, revokes its vote.
   * 2. Starts the member without data, and adds it as a non-voting member.
   * 3. Gives the member a vote once it has synced.
   */
  | "join"
  /**
   * Adds the shard named in `argument` to the cluster, or cancels its removal. On the shard's volumes, clears the flag
   * that marks a member as removed.
   */
  | "add"
  /** Stops the balancer, and records in the `admin` database that the provider must start it again. */
  | "pause"
  /** Restarts a member. A primary steps down first, never by force. The same applies to `resize` and `rebuild`. */
  | "restart"
  | "resize"
  | "rebuild"
  /** Downloads the packages of a new major version, and then stops the member so that they can be installed. */
  | "shutdown"
  /** Starts the balancer again. */
  | "resume"
  /**
   * Removes the shard named in `argument` from the cluster. Moves its chunks, collections and databases to the other
   * shards, and then marks its members as removed on their volumes. If the run is interrupted, the next run continues.
   */
  | "drain"
  /**
   * Removes a member from its replica set and stops it. A primary steps down first. If `argument` is "shard", the whole
   * shard is being removed, so the member is only stopped.
   */
  | "leave"
  /** Raises the feature compatibility version to the version in `argument`. */
  | "commit"
  | "hold"
  | "verify";

/** The desired and observed state of the cluster, as the planning functions receive it after the safety checks. */
interface PlanContext extends BasePlanContext<Status> {
  sets: ReplicaSet[];
  /** Undefined until the config servers are running. */
  sharding?: ShardingState;
  /** The members whose hosts this plan installs and configures. */
  guests: StatusesOf<HostStatus>;
}

/**
 * Returns the steps that take the cluster from its observed state to the desired state. Has no side effects.
 *
 * The plan first starts the members that have data. Then it sets up the config servers, the shards and the routers.
 * Finally, it removes unwanted members.
 */
export function planClusterChanges(desired: DesiredClusterState, observed: Record<string, Status>): Step<Action>[] {
  const membership = withRoutersAsMounted(
    groupMembersForPlanning(desired, observed, memberStatusModel.afterServerReplaced),
  );
  const { counted, staying } = membership;
  if (desired.state === "stopped") return stopInOrder(desired.members, counted);
  const refusal = checkSafetyRules({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const context = withReplicaSets(planContextOf(desired, observed, membership, upgradePaths));
  const { guests } = context;
  const servingMembers = memberNamesWhere(counted, isServingClients);
  const preparation = planHostPreparation(context, {
    guests,
    inTurn: servingMembers,
    mayRun: ({ is }) => is !== "down",
    evidence: describeMemberStatuses,
  });
  const returning = [...memberNamesWhere(counted, isStartingOrCanStart), ...stoppedDrainingMembers(context)];
  const silent = memberNamesWhere(staying, ({ is }) => is === "silent");
  // Only running members report a replica set's configuration and primary, so the rest is planned after they start.
  if (returning.length > 0 || silent.length > 0)
    return [
      ...preparation,
      ...startInOrder([...returning, ...startableRouters(context)]),
      ...stepsToRestartUnresponsive(silent),
      ...placeholderSteps(context),
    ];
  const chosen = memberToRecoverFrom(desired.recovery, context.sets);
  if (chosen !== undefined) return planRecovery(chosen, context);
  const clusterRefusal = checkRunningClusterCanChange(context);
  if (clusterRefusal) throw clusterRefusal;

  const steps = [
    ...preparation,
    ...planPasswordUpdates(context),
    ...planCleanupOfRejoiningMembers(context),
    ...planReplicaSetJoins(context),
    ...startInOrder(downRouters(context)),
    ...planShardAdditions(context),
    ...planRollingRestart(context, maxUnavailableMembers(desired.members).most),
    ...planMemberRemovals(context),
    ...planFeatureVersionCommit(context),
  ];
  return steps.length > 0 || hasStaleMarkers(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

/**
 * Plans the forced recovery of the replica set that contains `chosen`. If other sets have lost their majority too, the
 * user must recover each of them with a separate `recovery` value.
 */
function planRecovery(chosen: string, context: PlanContext): Step<Action>[] {
  const { desired, observed, sets } = context;
  const isLastRecovery = sets.filter(hasLostMajority).length === 1;
  const laterSteps = isLastRecovery
    ? planClusterChanges(desired, predictStatusesAfterRecovery(chosen, observed))
    : placeholderSteps(context);
  return [{ do: "recover", on: [chosen], note: "discards writes that only the other members had" }, ...laterSteps];
}

/**
 * Gives each router's status a mounted, empty volume, although routers have none. The planning code that all datastores
 * share expects every member to have a volume.
 */
function withRoutersAsMounted(membership: Membership<Status>): Membership<Status> {
  const emptyVolume = { mounted: true, data: false, hasHadData: false, left: false };
  const asMounted = (statuses: Statuses): Statuses =>
    statuses.map(([name, status]) => [
      name,
      memberHasDataVolume(name) || !("installed" in status) ? status : { ...status, ...emptyVolume },
    ]);
  const { staying, leaving, counted } = membership;
  return { ...membership, staying: asMounted(staying), leaving: asMounted(leaving), counted: asMounted(counted) };
}

function withReplicaSets(context: BasePlanContext<Status>): PlanContext {
  const { desired, counted } = context;
  const sets = groupIntoReplicaSets(desired.members, counted);
  return {
    ...context,
    sets,
    sharding: shardingStateOf(sets),
    guests: counted.flatMap(([name, status]): StatusesOf<HostStatus> =>
      "installed" in status && (desired.members.includes(name) || isStartingOrCanStart(status)) ? [[name, status]] : [],
    ),
  };
}

/**
 * Returns the members that stopped after they were marked as removed, but before their shard was. They must start
 * again, because the shard is still part of the cluster.
 */
const stoppedDrainingMembers = ({ sets, sharding }: PlanContext): string[] =>
  sets
    .filter(({ name }) => sharding !== undefined && name in sharding.shards)
    .flatMap((set) =>
      memberNamesWhere(
        set.statuses,
        (status, name) =>
          status.is === "down" &&
          status.data &&
          status.left &&
          (!set.primary || membersInReplicaSetConfig(set).includes(name)),
      ),
    );

const startOrder: Role[] = ["replica", "config", "shard", "router"];

/**
 * Returns the steps that start these members: config servers first, then shards, then routers. Shards wait for the
 * config servers, and routers have nothing to serve without shards.
 */
const startInOrder = (names: string[]): Step<"start">[] =>
  startOrder.flatMap((role) =>
    parallelSteps(
      "start",
      names.filter((name) => roleOf(name) === role),
    ),
  );

const hadData = (status: Status): boolean => "hasHadData" in status && status.hasHadData;

const downRouters = ({ staying }: PlanContext): string[] =>
  memberNamesWhere(staying, ({ is }, name) => is === "down" && !memberHasDataVolume(name));

/**
 * Returns the stopped routers, or an empty list if it is too early to start them. A router needs a majority of the
 * config servers to start. To be safe, every config server must be serving or about to start with its data.
 */
const startableRouters = (context: PlanContext): string[] =>
  context.staying.every(
    ([name, status]) =>
      roleOf(name) !== "config" || isServingClients(status) || (isStartingOrCanStart(status) && hadData(status)),
  )
    ? downRouters(context)
    : [];

/**
 * Returns the steps that stop the cluster. They pause the balancer, then stop the routers, the shards and the config
 * servers in that order. As a result, no chunk is migrating and no client is writing when the shards stop.
 */
function stopInOrder(members: string[], counted: Statuses): Step<"pause" | "hold">[] {
  const sets = groupIntoReplicaSets(members, counted);
  const holds = planShutdown({
    members,
    sights: counted,
    evidence: describeMemberStatuses(counted),
    isIn: isServingClients,
    inOrder: (running) => [...startOrder].reverse().map((role) => running.filter((name) => roleOf(name) === role)),
  });
  const runningRouters = memberNamesWhere(counted, ({ is }, name) => is === "up" && !memberHasDataVolume(name));
  return [
    ...planBalancerPauseOrResume("pause", runningRouters, holds.length > 0 && shardingStateOf(sets)?.balancer === "on"),
    ...holds,
  ];
}

/**
 * Returns placeholder steps, each of which names an action but no members. They stand for the rest of the plan, which
 * can be worked out only after the earlier steps have run and the members have been observed again.
 */
function placeholderSteps(context: PlanContext): Step<Action>[] {
  const { staying, leaving, pending, upgrades, sharding } = context;
  const anyStaying = (holds: (status: Status, name: string) => boolean) => memberNamesWhere(staying, holds).length > 0;
  const needed = stoppedDrainingMembers(context);
  // Until the config servers are running, it is unknown whether the cluster still has a given shard.
  const mayBeNeeded = (name: string, status: Status) =>
    needed.includes(name) || (sharding === undefined && status.is === "down" && status.data);
  const isInitialized = [...staying, ...leaving].some(([, status]) => hadData(status));
  return buildPlaceholderSteps({
    verify: true,
    bootstrap: !isInitialized,
    clean: anyStaying((status) => "left" in status && status.left),
    restart: anyStaying((status) => status.is === "up" && !status.current),
    resize: anyStaying(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: anyStaying(({ is }, name) => is !== "down" && name in pending.rebuild),
    shutdown: anyStaying((_, name) => isAwaitingInPlaceUpgrade(context, name)),
    leave: leaving.some(
      ([name, status]) => status.is !== "down" || isStartingOrCanStart(status) || mayBeNeeded(name, status),
    ),
    commit:
      Object.keys(upgrades).length > 0 ||
      anyStaying((status, name) => status.is === "up" && hasOldFeatureVersion(name, status)),
  });
}

const isUnsecured = ([, { secured }]: [string, RunningStatus]): boolean => !secured;

/** Returns the step that updates the administrator passwords. It runs on each primary, which replicates the change. */
const planPasswordUpdates = ({ sets, counted }: PlanContext): Step<"secure">[] =>
  parallelSteps(
    "secure",
    sets.flatMap(({ primary, statuses }) =>
      primary && runningMembers(statuses).some(isUnsecured) ? [primary[0]] : [],
    ),
  ).map((step) => ({ ...step, ...stepNoteForPendingChange("passwords", counted) }));

/**
 * Returns whether a member's feature compatibility version differs from its server version. Shards are ignored,
 * because a new shard reports an older feature compatibility version until it is added to the cluster.
 */
const hasOldFeatureVersion = (
  name: string,
  { features, version }: Pick<RunningStatus, "features" | "version">,
): boolean => roleOf(name) !== "shard" && features !== undefined && version !== undefined && features !== version;

/**
 * Returns the step that raises the feature compatibility version once all members run the new major version. This step
 * comes last in an upgrade, because afterwards the previous version can no longer open the data.
 */
function planFeatureVersionCommit({ desired, staying, upgrades }: PlanContext): Step<"commit">[] {
  const running = runningMembers(staying);
  const versions = new Set(running.map(([name, { version }]) => upgrades[name]?.to ?? version));
  const [version] = versions;
  const outdatedMember = running.find(([name, { features }]) => hasOldFeatureVersion(name, { features, version }));
  // A preview lacks the feature compatibility version if no config server responded last time. Assume the old one,
  // because it is raised only after all members are upgraded.
  const isKnown = running.some(([name, { features }]) => roleOf(name) !== "shard" && features !== undefined);
  const previousVersion = isKnown ? outdatedMember?.[1].features : Object.values(upgrades)[0]?.from;
  if (versions.size !== 1 || previousVersion === undefined) return [];
  const note = `raises the feature compatibility version to ${version}; a downgrade to ${previousVersion} is impossible afterwards`;
  return [
    {
      do: "commit",
      on: desired.members.filter((name) => ["router", "replica"].includes(roleOf(name))).slice(0, 1),
      argument: version,
      note,
    },
  ];
}

/**
 * Returns whether the markers on any member need a `verify` step to update them. That is the case if a member:
 *
 * - has a volume that is not yet marked as holding cluster data,
 * - is still marked as removed, or
 * - is still marked to stay stopped.
 */
const hasStaleMarkers = ({ guests }: PlanContext): boolean =>
  guests.some(
    ([name, { hasHadData, left, held }]) => (memberHasDataVolume(name) && !hasHadData) || left || held !== undefined,
  );

/**
 * Returns how many members of the cluster may be down at once, and the reason to show to the user. The limit equals the
 * number of shards: each shard may have one member down, because a replica set of three then keeps its majority.
 */
export const maxUnavailableMembers = (members: string[]): { most: number; because: string } =>
  members.some((name) => roleOf(name) === "replica")
    ? { most: 1, because: "only one member of a replica set may be down at a time" }
    : {
        most: new Set(members.filter((name) => roleOf(name) === "shard").map(memberGroupNameOf)).size,
        because: "only one member of each shard may be down at a time",
      };
