import { planContextOf, planHostPreparation, type PlanContext as BasePlanContext } from "../../member/planContext";
import { namesWhere, type Statuses as StatusesOf } from "../../member/status";
import { membershipOf, type Membership } from "../../member/membership";
import {
  stepsWithoutMembers,
  restartUnresponsiveSteps,
  parallelSteps,
  pendingChangeNote,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import type { Desired } from "../../planning/spec";
import { chosenRecoveryMember, hasLostMajority, statusesAfterRecovery } from "./decision";
import { upgradePaths } from "./upgradePaths";
import {
  planShardAdditions,
  planCleanupOfReturningMembers,
  planReplicaSetJoins,
  planMemberRemovals,
} from "./membership";
import { model } from "./model";
import { balancerSteps, planRollingRestart } from "./restarts";
import { groupOf, hasVolume, roleOf, type Role } from "./roles";
import { checkSafety, checkRunningCluster } from "./rules";
import { configuredMembersOf, groupIntoReplicaSets, shardingStateOf, type ReplicaSet } from "./sets";
import {
  describeMembers,
  isStartingOrStartable,
  isServing,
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
  /** Starts a server with its existing data, and clears `left` in its volume marker. */
  | "start"
  /** Sets the desired administrator password of a replica set. Runs on the primary. */
  | "secure"
  | "clean"
  /** Initiates the config server replica set with this member alone, and creates its administrator. */
  | "bootstrap"
  /** Initiates a shard's replica set with this member alone, and creates its administrator. */
  | "initiate"
  /** Forces a reconfiguration that makes the member chosen by the user the only voter of its replica set. */
  | "recover"
  /** Removes the member named in `argument` from its replica set. Runs on the primary. */
  | "remove"
  /**
   * Adds a member to its replica set: revokes its vote if it lost its data, starts it empty, adds it as a non-voting
   * member, and gives it a vote once it has synced. Each change is committed before the next one is made.
   */
  | "join"
  /** Adds the shard named in `argument` to the cluster, or cancels its removal. Clears `left` in its volume markers. */
  | "add"
  /** Stops the balancer, and records in the cluster that a run stopped it. */
  | "pause"
  /** Restart, resize and rebuild each check which member is primary. A primary steps down first, never by force. */
  | "restart"
  | "resize"
  | "rebuild"
  /** Starts the balancer again. */
  | "resume"
  /**
   * Sets `left` in the volume markers of the shard named in `argument`, moves its chunks and databases to the other
   * shards, and removes it. If the run ends first, the next run resumes the drain.
   */
  | "drain"
  /**
   * Removes a member from its replica set and stops it. A primary steps down first. If `argument` is "shard", the whole
   * shard is leaving and the member is only stopped.
   */
  | "leave"
  /** Raises the feature compatibility version to the version in `argument`. */
  | "commit"
  | "hold"
  | "verify";

/** The input of the planning phases, built after the safety checks have passed. */
interface PlanContext extends BasePlanContext<Status> {
  sets: ReplicaSet[];
  /** Undefined until the config servers are running. */
  sharding?: ShardingState;
  /** The members whose hosts this plan installs and configures. */
  guests: StatusesOf<HostStatus>;
}

/**
 * Returns the steps from the observed state to the desired cluster. It is a pure function. Members that have data start
 * first. Then the plan sets up the config servers, the shards and the routers, and finally removes unwanted members.
 */
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = withRoutersAsMounted(membershipOf(desired, observed, model.afterServerReplaced));
  const { counted, staying } = membership;
  if (desired.state === "stopped") return stopInOrder(desired.members, counted);
  const refusal = checkSafety({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const context = withReplicaSets(planContextOf(desired, observed, membership, upgradePaths));
  const { guests } = context;
  const servingMembers = namesWhere(counted, isServing);
  const preparation = planHostPreparation(context, {
    guests,
    inTurn: servingMembers,
    mayRun: ({ is }) => is !== "down",
    evidence: describeMembers,
  });
  const returning = [...namesWhere(counted, isStartingOrStartable), ...stoppedDrainingMembers(context)];
  const silent = namesWhere(staying, ({ is }) => is === "silent");
  // Only running members report a replica set's configuration and primary, so the rest is planned after they start.
  if (returning.length > 0 || silent.length > 0)
    return [
      ...preparation,
      ...startInOrder([...returning, ...startableRouters(context)]),
      ...restartUnresponsiveSteps(silent),
      ...placeholderSteps(context),
    ];
  const chosen = chosenRecoveryMember(desired.recovery, context.sets);
  if (chosen !== undefined) return planRecovery(chosen, context);
  const clusterRefusal = checkRunningCluster(context);
  if (clusterRefusal) throw clusterRefusal;

  const steps = [
    ...preparation,
    ...planPasswordUpdates(context),
    ...planCleanupOfReturningMembers(context),
    ...planReplicaSetJoins(context),
    ...startInOrder(downRouters(context)),
    ...planShardAdditions(context),
    ...planRollingRestart(context, disruptionLimit(desired.members).most),
    ...planMemberRemovals(context),
    ...planFeatureVersionCommit(context),
  ];
  return steps.length > 0 || hasStaleMarkers(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

/** Plans the forced recovery of one replica set. Every other set without a majority needs its own `recovery` value. */
function planRecovery(chosen: string, context: PlanContext): Step<Action>[] {
  const { desired, observed, sets } = context;
  const isLastRecovery = sets.filter(hasLostMajority).length === 1;
  const laterSteps = isLastRecovery
    ? plan(desired, statusesAfterRecovery(chosen, observed))
    : placeholderSteps(context);
  return [{ do: "recover", on: [chosen], note: "discards writes that only the other members had" }, ...laterSteps];
}

/** Treats each router as if it had a mounted, empty volume, so that the shared planning code needs no special case. */
function withRoutersAsMounted(membership: Membership<Status>): Membership<Status> {
  const emptyVolume = { mounted: true, data: false, hasHadData: false, left: false };
  const asMounted = (statuses: Statuses): Statuses =>
    statuses.map(([name, status]) => [
      name,
      hasVolume(name) || !("installed" in status) ? status : { ...status, ...emptyVolume },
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
      "installed" in status && (desired.members.includes(name) || isStartingOrStartable(status))
        ? [[name, status]]
        : [],
    ),
  };
}

/**
 * Returns the stopped members of a draining shard that must start again, because the cluster still has their shard.
 * This happens when power is lost before all of the shard's data has moved.
 */
const stoppedDrainingMembers = ({ sets, sharding }: PlanContext): string[] =>
  sets
    .filter(({ name }) => sharding !== undefined && name in sharding.shards)
    .flatMap((set) =>
      namesWhere(
        set.statuses,
        (status, name) =>
          status.is === "down" &&
          status.data &&
          status.left &&
          (!set.primary || configuredMembersOf(set).includes(name)),
      ),
    );

const startOrder: Role[] = ["config", "shard", "router"];

/**
 * Starts members by role, because shards wait for the config servers and routers have nothing to serve without shards.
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
  namesWhere(staying, ({ is }, name) => is === "down" && !hasVolume(name));

/**
 * Returns the stopped routers if they can start right after the members with data. They cannot until the config servers
 * are known to have a majority.
 */
const startableRouters = (context: PlanContext): string[] =>
  context.staying.every(
    ([name, status]) =>
      roleOf(name) !== "config" || isServing(status) || (isStartingOrStartable(status) && hadData(status)),
  )
    ? downRouters(context)
    : [];

/**
 * Pauses the balancer, then stops routers, shards and config servers in that order. As a result, no chunk is migrating
 * and no client is writing when the shards stop.
 */
function stopInOrder(members: string[], counted: Statuses): Step<"pause" | "hold">[] {
  const sets = groupIntoReplicaSets(members, counted);
  const holds = planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: isServing,
    inOrder: (running) => [...startOrder].reverse().map((role) => running.filter((name) => roleOf(name) === role)),
  });
  const runningRouters = namesWhere(counted, ({ is }, name) => is === "up" && !hasVolume(name));
  return [
    ...balancerSteps("pause", runningRouters, holds.length > 0 && shardingStateOf(sets)?.balancer === "on"),
    ...holds,
  ];
}

/** Returns placeholders for the steps that may follow once the cluster has been observed again. */
function placeholderSteps(context: PlanContext): Step<Action>[] {
  const { staying, leaving, pending, upgrades, sharding } = context;
  const anyStaying = (holds: (status: Status, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  const needed = stoppedDrainingMembers(context);
  // Until the config servers are running, it is unknown whether the cluster still has a given shard.
  const mayBeNeeded = (name: string, status: Status) =>
    needed.includes(name) || (sharding === undefined && status.is === "down" && status.data);
  const isInitialized = [...staying, ...leaving].some(([, status]) => hadData(status));
  return stepsWithoutMembers({
    verify: true,
    bootstrap: !isInitialized,
    clean: anyStaying((status) => "left" in status && status.left),
    restart: anyStaying((status) => status.is === "up" && !status.current),
    resize: anyStaying(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: anyStaying(({ is }, name) => is !== "down" && name in pending.rebuild),
    leave: leaving.some(
      ([name, status]) => status.is !== "down" || isStartingOrStartable(status) || mayBeNeeded(name, status),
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
  ).map((step) => ({ ...step, ...pendingChangeNote("passwords", counted) }));

/**
 * Returns whether a config server's feature compatibility version differs from its server version. Shards are ignored,
 * because a new shard reports an older feature compatibility version until it is added to the cluster.
 */
const hasOldFeatureVersion = (
  name: string,
  { features, version }: Pick<RunningStatus, "features" | "version">,
): boolean => roleOf(name) === "config" && features !== undefined && version !== undefined && features !== version;

/**
 * Returns the step that raises the feature compatibility version once all members run the new major version. It is a
 * separate, final step, because until then the previous version can still open the data.
 */
function planFeatureVersionCommit({ desired, staying, upgrades }: PlanContext): Step<"commit">[] {
  const running = runningMembers(staying);
  const versions = new Set(running.map(([name, { version }]) => upgrades[name]?.to ?? version));
  const [version] = versions;
  const outdatedMember = running.find(([name, { features }]) => hasOldFeatureVersion(name, { features, version }));
  // A preview lacks the feature compatibility version if no config server responded last time. Assume the old one,
  // because it is raised only after all members are upgraded.
  const isKnown = running.some(([name, { features }]) => roleOf(name) === "config" && features !== undefined);
  const previousVersion = isKnown ? outdatedMember?.[1].features : Object.values(upgrades)[0]?.from;
  if (versions.size !== 1 || previousVersion === undefined) return [];
  const note = `raises the feature compatibility version to ${version}; a downgrade to ${previousVersion} is impossible afterwards`;
  return [
    {
      do: "commit",
      on: desired.members.filter((name) => !hasVolume(name)).slice(0, 1),
      argument: version,
      note,
    },
  ];
}

/** Returns whether any member has stale markers, which a `verify` step must update. */
const hasStaleMarkers = ({ guests }: PlanContext): boolean =>
  guests.some(([name, { hasHadData, left, held }]) => (hasVolume(name) && !hasHadData) || left || held !== undefined);

/** Returns how many members may be down at once, and why: a replica set of three keeps its majority without one. */
export const disruptionLimit = (members: string[]): { most: number; because: string } => ({
  most: new Set(members.filter((name) => roleOf(name) === "shard").map(groupOf)).size,
  because: "only one member of each shard may be down at a time",
});
