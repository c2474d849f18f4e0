import {
  hasPendingServerChange,
  planContextOf,
  planHostPreparation,
  planUpdateStepsPerMember,
  isAwaitingRebuild,
  type PlanContext as CommonPlanContext,
} from "../../member/planContext";
import { memberNamesWhere, type Statuses as StatusesOf } from "../../member/status";
import { groupMembersForPlanning, type Membership } from "../../member/membership";
import {
  batchRollingUpdateSteps,
  maxUnavailableForQuorum,
  sequentialSteps,
  stepsToRestartUnresponsive,
  parallelSteps,
  stepNoteForPendingChange,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import type { DesiredClusterState } from "../../planning/spec";
import { trustsObsoleteCa, defaultCaNames } from "../../security/authorities";
import { wasDataAbandonedByOperator } from "./recovery/decision";
import { planSwitchToNewDefaults, upgradePaths } from "./upgrade/upgradePaths";
import { planLockoutRecovery } from "./accounts/lockout";
import { describeNewHistory, withNewHistory } from "./recovery/newHistory";
import { model } from "./model";
import {
  chooseForcedClusterStart,
  chooseBootstrapMember,
  chooseClusterStartAction,
  type ClusterStartChoice,
} from "./recovery/origin";
import { checkDonorVersion, checkSafetyRules } from "./rules";
import {
  accountsDifferBetweenMembers,
  describeMembers,
  stateUuidOf,
  isUpOrStarting,
  isRootLoginRejected,
  isRunningOrStartsAtBoot,
  isServing,
  hasRecoverableSeqno,
  type GaleraHostStatus,
  type Status,
  type Statuses,
} from "./status";

export type Action =
  | "install"
  | "mount"
  | "configure"
  | "bootstrap"
  | "recover"
  | "secure"
  | "clean"
  | "join"
  | "restart"
  | "resize"
  | "rebuild"
  /** Downloads the packages of a new major version, and then stops the member so that they can be installed. */
  | "shutdown"
  | "leave"
  | "stop"
  | "hold"
  | "upgrade"
  | "verify";

/** The facts about the cluster that the planning functions share. It is built after the safety checks have passed. */
interface PlanContext extends CommonPlanContext<Status> {
  /** Members that are serving in the cluster. */
  running: string[];
  /** Desired members whose server is running but unresponsive. */
  silent: string[];
  /** The members in `silent` whose configuration is outdated. The plan updates them, and restarts them if needed. */
  unconfigured: string[];
  /**
   * How to start the cluster if it is stopped. Undefined if a member is serving or unresponsive, or if the member to
   * bootstrap from cannot be chosen yet.
   */
  start?: ClusterStartChoice;
  /** A list with the one member that bootstraps the cluster, or an empty list if no bootstrap is planned. */
  seed: string[];
  /** Desired members that have to join. Excludes members that are serving, unresponsive or about to bootstrap. */
  joining: string[];
  /** Members whose hosts this plan sets up, where needed: packages, volume and configuration. */
  guests: StatusesOf<Status & GaleraHostStatus>;
}

/**
 * Returns the steps that lead from the observed state to a running cluster of the desired members. Has no side effects.
 *
 * The steps come in this order:
 *
 * 1. Hosts are set up. Each option file now lists all desired members, so a member that restarts midway can find them.
 * 2. New and stopped members join, one at a time.
 * 3. Outdated members get a rolling restart.
 * 4. Members that are no longer desired are removed, one at a time.
 *
 * Step 1 skips the members that are being removed, unless their data may be needed to start the cluster.
 */
export function plan(desired: DesiredClusterState, observed: Record<string, Status>): Step<Action>[] {
  const membership = groupMembersForPlanning(desired, observed, model.afterServerReplaced);
  const { counted } = membership;
  if (desired.state === "stopped") return planOrderedShutdown(desired.members, counted, observed);
  const { replace: replaced = [], recovery, lost } = desired;
  const refusal = checkSafetyRules({ ...membership, replaced, recovery, lost });
  if (refusal) throw refusal;
  const lockedOut = memberNamesWhere(counted, isRootLoginRejected);
  const { vendor = "mariadb" } = desired;
  if (lockedOut.length > 0) return planLockoutRecovery(counted, lockedOut, vendor === "percona" ? "mysql" : "mariadb");

  const commonContext = planContextOf(desired, observed, membership, upgradePaths[vendor as keyof typeof upgradePaths]);
  const withoutQuorum = membersWithoutQuorum(membership);
  // These members had time to re-form the cluster and did not. Their data can be inspected only once they are stopped,
  // so the member to start from is chosen afterwards.
  if (withoutQuorum.length > 0) return [{ do: "stop", on: withoutQuorum }, ...placeholdersOfStart(membership)];

  const context = buildPlanContext(commonContext);
  const { guests, running } = context;
  const preparation = planHostPreparation(context, {
    guests,
    inTurn: running,
    mayRun: isRunningOrStartsAtBoot,
    evidence: describeMembers,
  });
  const replanningSteps = stepsBeforeReplanning(context);
  if (replanningSteps.length > 0) return [...preparation, ...replanningSteps];
  const donorRefusal = checkDonorVersion(desired.version, running, context.joining, new Map(counted));
  if (donorRefusal) throw donorRefusal;

  const steps = [
    ...stopNonPrimaryMembers(context),
    ...preparation,
    ...startCluster(context),
    ...secureAccounts(context),
    ...cleanJoiningMembers(context),
    ...joinMembers(context),
    ...stepsToRestartUnresponsive(context.unconfigured),
    ...upgradeRunningMembers(context),
    ...restartMembers(context),
    ...removeLeavingMembers(context),
    ...planSwitchToNewDefaults(desired, observed, context.upgrades),
  ];
  return [...steps, ...finalVerifyStep(steps, context)];
}

/**
 * Returns the `verify` step, which ends every plan that changes something. The step is also planned on its own if a
 * volume's marker file is outdated, or if automatic recovery is off on a member.
 */
function finalVerifyStep(steps: Step<Action>[], context: PlanContext): Step<"verify">[] {
  const verify = { do: "verify" as const, on: context.desired.members };
  if (steps.length > 0 || hasStaleMarkers(context)) return [verify];
  const isRecoveryOff = context.guests.some(([, { recoveryOff }]) => recoveryOff);
  return isRecoveryOff ? [{ ...verify, note: "switches automatic recovery on" }] : [];
}

/**
 * Returns a step with an empty member list. It shows in the plan that an action will follow, although the members for
 * that action can be chosen only after the earlier steps have run.
 */
const placeholderStep = (action: Action): Step<Action> => ({ do: action, on: [] });

/** Returns the placeholders for starting a stopped cluster. Without a lost region, its other members start empty. */
function placeholdersOfStart({ counted, forgotten }: Membership<Status>): Step<Action>[] {
  const start = placeholderStep(chooseClusterStartAction(counted));
  if (forgotten.length === 0) return [start];
  const forced = { ...start, note: describeNewHistory(forgotten) };
  return counted.length > 1 ? [forced, placeholderStep("clean")] : [forced];
}

const planOrderedShutdown = (members: string[], counted: Statuses, observed: Record<string, Status>): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => status.is === "up" && isServing(status) && status.size === members.length,
    inOrder: (remaining) => shutdownBatches(remaining, observed),
  });

/**
 * Returns the batches in which members stop. Members that are not serving stop first, together. The serving members
 * then stop one at a time, so that the last one has every write and is marked safe to bootstrap.
 */
function shutdownBatches(remaining: string[], observed: Record<string, Status>): string[][] {
  const notServing = remaining.filter((name) => !isServing(observed[name]!));
  const serving = remaining.filter((name) => !notServing.includes(name));
  return [notServing, ...serving.map((name) => [name])];
}

const isSilent = ({ is }: Status): boolean => is === "silent";

/**
 * Returns the members whose servers are up or starting in a cluster that has lost quorum.
 *
 * Returns an empty list if any member is serving. The list is also empty if a desired member is unresponsive, because
 * that member may still be part of a running cluster.
 */
const membersWithoutQuorum = ({ counted, staying }: Membership<Status>): string[] =>
  [...memberNamesWhere(counted, isServing), ...memberNamesWhere(staying, isSilent)].length > 0
    ? []
    : memberNamesWhere(counted, isUpOrStarting);

/** Adds Galera's facts to the common planning context, such as which members are serving and which must join. */
function buildPlanContext(context: CommonPlanContext<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const running = memberNamesWhere(counted, isServing);
  const silent = memberNamesWhere(staying, isSilent);
  const start = running.length + silent.length > 0 ? undefined : chooseStart(context);
  const seed = start ? [start.on] : [];
  const needsPreparation = (status: Status, name: string) =>
    [...desired.members, ...seed].includes(name) ||
    // The member to bootstrap from can be chosen only after every host with usable data can report its seqno.
    (running.length === 0 && !start && status.is === "down" && hasRecoverableSeqno(status.data));
  return {
    ...context,
    running,
    silent,
    unconfigured: memberNamesWhere(staying, (status) => status.is === "silent" && !status.configured),
    start,
    seed,
    joining: desired.members.filter((name) => ![...running, ...seed, ...silent].includes(name)),
    guests: counted.flatMap(([name, status]) =>
      "installed" in status && needsPreparation(status, name) ? [[name, status] as const] : [],
    ) as StatusesOf<Status & GaleraHostStatus>,
  };
}

function chooseStart({ desired, counted, forgotten }: CommonPlanContext<Status>): ClusterStartChoice | undefined {
  const start = desired.recovery ? chooseForcedClusterStart(desired.recovery, counted) : chooseBootstrapMember(counted);
  return start && forgotten.length > 0 ? withNewHistory(start, counted) : start;
}

/**
 * Handles the case in which the whole plan cannot be made yet. Returns the steps to run before the members are observed
 * again and planning continues. Returns an empty list if the whole plan can be made now.
 */
function stepsBeforeReplanning(context: PlanContext): Step<Action>[] {
  const { running, silent, unconfigured, start } = context;
  // Either no member reports whether a cluster is running, or an unresponsive member is about to get a larger volume.
  // Planning continues once these members respond.
  if ((running.length === 0 && silent.length > 0) || unconfigured.length < silent.length)
    return [...stepsToRestartUnresponsive(unconfigured), placeholderStep("verify")];
  // Servers were replaced, and the seqno of their data can be recovered only after the database is installed.
  return running.length === 0 && !start ? placeholdersOfStart(context) : [];
}

/**
 * Plans to stop the members that are up but outside the primary component, so that a later step can rejoin them. They
 * have already had time to reconnect by themselves. Stopping them is safe, because they do not count towards quorum.
 */
const stopNonPrimaryMembers = ({ staying }: PlanContext): Step<"stop">[] =>
  parallelSteps(
    "stop",
    memberNamesWhere(staying, (status) => status.is === "up" && !status.primary),
  );

const startCluster = ({ start, seed, forgotten }: PlanContext): Step<"bootstrap" | "recover">[] =>
  parallelSteps(start?.do ?? "bootstrap", seed).map((step) => ({
    ...step,
    ...(start?.over && { argument: JSON.stringify(start.over) }),
    ...(forgotten.length > 0 && { note: describeNewHistory(forgotten) }),
  }));

const secureAccounts = ({ start, seed, counted, running }: PlanContext): Step<"secure">[] =>
  parallelSteps("secure", start?.do === "bootstrap" ? seed : chooseMemberToSecure(counted, running)).map((step) => ({
    ...step,
    ...(accountsDifferBetweenMembers(counted) && { note: "synchronizes accounts that differ between members" }),
    ...stepNoteForPendingChange("passwords", counted),
  }));

/**
 * Picks one serving member on which to set up the SQL accounts. Galera replicates the change to the other members. A
 * member with wrong accounts is preferred. Returns an empty list if the accounts need no change.
 */
function chooseMemberToSecure(statuses: Statuses, running: string[]): string[] {
  const unsecured = memberNamesWhere(statuses, (status) => status.is === "up" && !status.secured);
  if (unsecured.length === 0) return accountsDifferBetweenMembers(statuses) ? running.slice(0, 1) : [];
  return [...unsecured.filter((name) => running.includes(name)), ...running].slice(0, 1);
}

/**
 * Plans to move a member's data directory aside before the member joins. This applies to data from a different cluster,
 * and to data that the operator gave up by forcing a recovery from another member.
 */
function cleanJoiningMembers({ observed, counted, running, seed, start, joining }: PlanContext): Step<"clean">[] {
  const clusterUuid = stateUuidOf(observed[running[0] ?? seed[0]!]!);
  const origin = counted.filter(([name]) => [...running, ...seed].includes(name));
  const abandoned = joining.filter((name) =>
    start?.over ? name in start.over : wasDataAbandonedByOperator(origin, name, observed[name]!),
  );
  const fromOtherCluster = joining.filter(
    (name) => !abandoned.includes(name) && leftWithDifferentUuid(clusterUuid, observed[name]!),
  );
  return [
    ...parallelSteps("clean", fromOtherCluster),
    ...parallelSteps("clean", abandoned).map((step) => ({
      ...step,
      argument: "given-up",
      note: "moves its abandoned data aside",
    })),
  ];
}

/** Checks whether a member that was removed earlier still has data whose state UUID differs from the cluster's. */
const leftWithDifferentUuid = (clusterUuid: string | undefined, status: Status): boolean =>
  status.is === "down" &&
  status.left &&
  status.data.is !== "none" &&
  stateUuidOf(status) !== undefined &&
  stateUuidOf(status) !== clusterUuid;

const joinMembers = (context: PlanContext): Step<"join" | "upgrade">[] =>
  context.joining.flatMap((name) => [
    ...parallelSteps("join", [name]),
    ...upgradeTablesUnlessRebuilding(context, name),
  ]);

const upgradeRunningMembers = (context: PlanContext): Step<"upgrade">[] =>
  [...context.running, ...context.seed]
    .filter((name) => context.desired.members.includes(name))
    .flatMap((name) => upgradeTablesUnlessRebuilding(context, name));

const upgradeTablesUnlessRebuilding = (context: PlanContext, name: string): Step<"upgrade">[] =>
  isAwaitingRebuild(context, name) ? [] : upgradeTables(context, name);

/**
 * Plans `mariadb-upgrade` for a member that gets a new major version, or whose system tables are from another version.
 * Percona needs no such step, because its server upgrades the tables when it starts.
 */
function upgradeTables({ desired, observed, upgrades }: PlanContext, name: string): Step<"upgrade">[] {
  if (desired.vendor === "percona") return [];
  const { version: installed, tables } = observed[name] as Partial<GaleraHostStatus>;
  const version = upgrades[name]?.to ?? (installed && (desired.version ?? installed));
  const needsUpgrade = upgrades[name] !== undefined || (tables !== undefined && tables !== version);
  return version !== undefined && needsUpgrade
    ? [{ do: "upgrade", on: [name], note: `system tables of ${version}` }]
    : [];
}

/** Plans a rolling update of the cluster's members that need a restart, a resize, a rebuild or an upgrade. */
function restartMembers(context: PlanContext): Step<Action>[] {
  const { desired, staying } = context;
  const { members, authorities = defaultCaNames, maxUnavailable = 1 } = desired;
  const outdated = staying.filter(
    ([name, status]) =>
      status.is === "up" &&
      status.primary &&
      (status.current === false ||
        trustsRemovedAuthority(authorities, status) ||
        hasPendingServerChange(context, name)),
  );
  // A single member has no cluster to join.
  const start = members.length === 1 ? "recover" : "join";
  const rejoinSteps = (name: string): Step<Action>[] => [{ do: start, on: [name] }, ...upgradeTables(context, name)];
  return batchRollingUpdateSteps(
    planUpdateStepsPerMember(sortByBytesWritten(outdated), context, rejoinSteps).map((round) => [round]),
    Math.min(maxUnavailable, maxUnavailableMembers(members).most),
    ["join", "upgrade"],
  );
}

/**
 * Checks whether a member must restart to stop trusting a removed CA. Galera can load a new CA at runtime, but drops an
 * old one only when it restarts. A member that is still being created (`hasHadData` is false) is exempt.
 */
const trustsRemovedAuthority = (authorities: string[], status: GaleraHostStatus): boolean =>
  status.hasHadData && (status.remembers === true || trustsObsoleteCa(authorities, status));

/**
 * Returns the member names, sorted by the bytes that their clients wrote. Restarting the busiest member last means that
 * its clients fail over only once.
 */
const sortByBytesWritten = (statuses: Statuses): string[] =>
  statuses
    .map(([name, status]) => ({ name, written: (status.is === "up" && status.written) || 0 }))
    .sort((a, b) => a.written - b.written)
    .map(({ name }) => name);

const removeLeavingMembers = ({ desired, counted, seed }: PlanContext): Step<"leave">[] =>
  sequentialSteps(
    "leave",
    memberNamesWhere(
      counted,
      (status, name) => !desired.members.includes(name) && (isRunningOrStartsAtBoot(status) || seed.includes(name)),
    ),
  );

/**
 * Checks whether the marker file on any member's volume needs an update. In a healthy cluster, each file has
 * `hasHadData` set, and has no leftover record of a removal (`left`), a shutdown (`held`) or a forced recovery
 * (`chosenOver`).
 */
const hasStaleMarkers = ({ guests }: PlanContext): boolean =>
  guests.some(
    ([, { hasHadData, left, chosenOver, held }]) => !hasHadData || left || chosenOver !== undefined || held === true,
  );

/** Returns the number of members that may be unavailable at the same time, and the reason for that limit. */
export const maxUnavailableMembers = (members: string[]): { most: number; because: string } =>
  maxUnavailableForQuorum(members.length);
