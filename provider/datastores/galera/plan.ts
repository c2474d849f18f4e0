import {
  planContextOf,
  prepareMembers,
  restartsOf,
  waitsForImage,
  type PlanContext as OutlookOf,
} from "../../member/planContext";
import { namesWhere, type Statuses as SightsOf } from "../../member/status";
import { membershipOf, type Membership } from "../../member/membership";
import { inBatches, mostAway, oneByOne, restartsOfSilent, together, noteFor, type Step } from "../../planning/step";
import { planShutdown } from "../../planning/stopping";
import type { Desired } from "../../planning/spec";
import { drops, defaultAuthorities } from "../../security/authorities";
import { isGivenUp } from "./recovery/decision";
import { adopts, upgradePaths } from "./upgrade/upgradePaths";
import { letIn } from "./accounts/lockout";
import { model } from "./model";
import { startAsDecided, startOf, startOver, type Start } from "./recovery/origin";
import { noFullTransfer, checkSafety } from "./rules";
import {
  differingAccounts,
  describeMembers,
  historyOf,
  isAlive,
  isLockedOut,
  mayRun,
  runs,
  tellsPosition,
  type Prepared,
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
  | "leave"
  | "stop"
  | "hold"
  | "upgrade"
  | "verify";

/** The input of every planning phase, built after the safety checks have passed. */
interface PlanContext extends OutlookOf<Status> {
  /** Members that are serving in the cluster. */
  running: string[];
  /** Desired members whose server is running but unresponsive. */
  silent: string[];
  /** The unresponsive members whose options are about to change. */
  unconfigured: string[];
  /** The way to start the cluster. Undefined if a cluster may be running, or if the choice cannot be made yet. */
  start?: Start;
  /** The member that the cluster starts from, or an empty list. */
  seed: string[];
  /** Desired members that have to join: all except the serving members, the unresponsive members and the seed. */
  joining: string[];
  /** Members whose guests this plan prepares. */
  guests: SightsOf<Status & Prepared>;
}

/**
 * Returns the steps that lead from the observed state to a running cluster of the desired members. Has no side effects.
 *
 * Observed members that are no longer desired leave. Joins come first, then restarts, then leaves, each one member at a
 * time. Address lists are written before all of these, so a member that restarts midway already knows every future
 * member. A leaving member is prepared only if the cluster starts from it.
 */
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = membershipOf(desired, observed, model.afterServerReplaced);
  const { counted } = membership;
  if (desired.state === "stopped") return stopInOrder(desired.members, counted, observed);
  const refusal = checkSafety({ ...membership, replaced: desired.replace ?? [], recovery: desired.recovery });
  if (refusal) throw refusal;
  const locked = namesWhere(counted, isLockedOut);
  const { vendor = "mariadb" } = desired;
  if (locked.length > 0) return letIn(counted, locked, vendor === "percona" ? "mysql" : "mariadb");

  const common = planContextOf(desired, observed, membership, upgradePaths[vendor as keyof typeof upgradePaths]);
  const lost = lostOf(membership);
  // These members had time to re-form the cluster and did not. Their data can be inspected only once they are stopped,
  // so the member to start from is chosen afterwards.
  if (lost.length > 0) return [{ do: "stop", on: lost }, announce(startOver(counted))];

  const context = withStart(common);
  const { guests, running } = context;
  const preparation = prepareMembers(context, { guests, inTurn: running, mayRun, evidence: describeMembers });
  const look = lookAgain(context);
  if (look.length > 0) return [...preparation, ...look];
  const refused = noFullTransfer(desired.version, running, context.joining, new Map(counted));
  if (refused) throw refused;

  const steps = [
    ...stopOutsiders(context),
    ...preparation,
    ...startCluster(context),
    ...secureAccounts(context),
    ...cleanJoining(context),
    ...joinMembers(context),
    ...restartsOfSilent(context.unconfigured),
    ...upgradeRunning(context),
    ...restartMembers(context),
    ...letLeave(context),
    ...adopts(desired, observed, context.upgrades),
  ];
  return [...steps, ...verifyAfter(steps, context)];
}

/**
 * Returns the `verify` step, which ends every plan that changes something. It is also planned on its own, to repair the
 * members' markers and recovery agents.
 */
function verifyAfter(steps: Step<Action>[], context: PlanContext): Step<"verify">[] {
  const verify = { do: "verify" as const, on: context.desired.members };
  if (steps.length > 0 || isUntidy(context)) return [verify];
  const isRecoveryOff = context.guests.some(([, { recoveryOff }]) => recoveryOff);
  return isRecoveryOff ? [{ ...verify, note: "switches automatic recovery on" }] : [];
}

/** Returns a placeholder step, whose members are known only after the preceding steps have run. */
const announce = (act: Action): Step<Action> => ({ do: act, on: [] });

const stopInOrder = (members: string[], counted: Statuses, observed: Record<string, Status>): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => status.is === "up" && runs(status) && status.size === members.length,
    inOrder: (waiting) => inOrder(waiting, observed),
  });

/**
 * Returns the batches in which members stop. Members that are not serving stop first, together. The others stop one at
 * a time, so that the last one has every write and is marked safe to bootstrap.
 */
function inOrder(waiting: string[], observed: Record<string, Status>): string[][] {
  const outside = waiting.filter((name) => !runs(observed[name]!));
  const inside = waiting.filter((name) => !outside.includes(name));
  return [outside, ...inside.map((name) => [name])];
}

const isSilent = ({ is }: Status): boolean => is === "silent";

/**
 * Returns the members that are up or starting while no cluster is running. Returns none if a desired member is
 * unresponsive, because that member may be in a running cluster.
 */
const lostOf = ({ counted, staying }: Membership<Status>): string[] =>
  [...namesWhere(counted, runs), ...namesWhere(staying, isSilent)].length > 0 ? [] : namesWhere(counted, isAlive);

/** Extends the common planning context with the serving members and, if there are none, the way to start. */
function withStart(context: OutlookOf<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const running = namesWhere(counted, runs);
  const silent = namesWhere(staying, isSilent);
  const start = running.length + silent.length > 0 ? undefined : chooseStart(desired, counted);
  const seed = start ? [start.on] : [];
  const isHandled = (status: Status, name: string) =>
    [...desired.members, ...seed].includes(name) ||
    // The seed can be chosen only after every member with a recoverable position is prepared to report it.
    (running.length === 0 && !start && status.is === "down" && tellsPosition(status.data));
  return {
    ...context,
    running,
    silent,
    unconfigured: namesWhere(staying, (status) => status.is === "silent" && !status.configured),
    start,
    seed,
    joining: desired.members.filter((name) => ![...running, ...seed, ...silent].includes(name)),
    guests: counted.flatMap(([name, status]) =>
      "installed" in status && isHandled(status, name) ? [[name, status] as const] : [],
    ) as SightsOf<Status & Prepared>,
  };
}

const chooseStart = ({ recovery }: Desired, counted: Statuses): Start | undefined =>
  recovery ? startAsDecided(recovery, counted) : startOf(counted);

/**
 * Returns the steps that follow the preparation when the members must be observed again before the rest can be planned.
 * Returns no steps if the whole plan can be made now.
 */
function lookAgain({ running, silent, unconfigured, start, counted }: PlanContext): Step<Action>[] {
  // Either no member reports whether a cluster is running, or an unresponsive member is about to get a larger volume.
  // Planning continues once these members respond.
  if ((running.length === 0 && silent.length > 0) || unconfigured.length < silent.length)
    return [...restartsOfSilent(unconfigured), announce("verify")];
  // Servers were replaced, and the position of their data can be recovered only after the database is installed.
  return running.length === 0 && !start ? [announce(startOver(counted))] : [];
}

/**
 * Stops the members that are up outside the primary component, so that they can join again. They have had time to
 * reconnect, and do not count towards any quorum.
 */
const stopOutsiders = ({ staying }: PlanContext): Step<"stop">[] =>
  together(
    "stop",
    namesWhere(staying, (status) => status.is === "up" && !status.primary),
  );

const startCluster = ({ start, seed }: PlanContext): Step<"bootstrap" | "recover">[] =>
  together(start?.do ?? "bootstrap", seed).map((step) => ({
    ...step,
    ...(start?.over && { argument: JSON.stringify(start.over) }),
  }));

const secureAccounts = ({ start, seed, counted, running }: PlanContext): Step<"secure">[] =>
  together("secure", start?.do === "bootstrap" ? seed : toSecure(counted, running)).map((step) => ({
    ...step,
    ...(differingAccounts(counted) && { note: "synchronizes accounts that differ between members" }),
    ...noteFor("passwords", counted),
  }));

/**
 * Picks one serving member on which to set up the accounts, preferably one that is not secured yet. The change
 * replicates to the others. Returns an empty list if the accounts need no change.
 */
function toSecure(statuses: Statuses, running: string[]): string[] {
  const open = namesWhere(statuses, (status) => status.is === "up" && !status.secured);
  if (open.length === 0) return differingAccounts(statuses) ? running.slice(0, 1) : [];
  return [...open.filter((name) => running.includes(name)), ...running].slice(0, 1);
}

/** Moves aside the data of joining members that is from a different cluster, or that a forced recovery abandoned. */
function cleanJoining({ observed, counted, running, seed, start, joining }: PlanContext): Step<"clean">[] {
  const history = historyOf(observed[running[0] ?? seed[0]!]!);
  const origin = counted.filter(([name]) => [...running, ...seed].includes(name));
  const givenUp = joining.filter((name) =>
    start?.over ? name in start.over : isGivenUp(origin, name, observed[name]!),
  );
  const strange = joining.filter((name) => !givenUp.includes(name) && leftWithAnother(history, observed[name]!));
  return [
    ...together("clean", strange),
    ...together("clean", givenUp).map((step) => ({
      ...step,
      argument: "given-up",
      note: "moves its abandoned data aside",
    })),
  ];
}

/** Checks whether a member left earlier and still has data with a different state UUID than the cluster's. */
const leftWithAnother = (history: string | undefined, status: Status): boolean =>
  status.is === "down" &&
  status.left &&
  status.data.is !== "none" &&
  historyOf(status) !== undefined &&
  historyOf(status) !== history;

const joinMembers = (context: PlanContext): Step<"join" | "upgrade">[] =>
  context.joining.flatMap((name) => [...together("join", [name]), ...upgradeUnlessWaiting(context, name)]);

const upgradeRunning = (context: PlanContext): Step<"upgrade">[] =>
  [...context.running, ...context.seed]
    .filter((name) => context.desired.members.includes(name))
    .flatMap((name) => upgradeUnlessWaiting(context, name));

const upgradeUnlessWaiting = (context: PlanContext, name: string): Step<"upgrade">[] =>
  waitsForImage(context, name) ? [] : upgradeTables(context, name);

/**
 * Upgrades a member's system tables if it is getting a new major version, or if they do not match its installed
 * version. Percona's server does this by itself when it starts.
 */
function upgradeTables({ desired, observed, upgrades: hop }: PlanContext, name: string): Step<"upgrade">[] {
  if (desired.vendor === "percona") return [];
  const { version: installed, tables } = observed[name] as Partial<Prepared>;
  const version = hop[name]?.to ?? (installed && (desired.version ?? installed));
  const isDue = hop[name] !== undefined || (tables !== undefined && tables !== version);
  return version !== undefined && isDue ? [{ do: "upgrade", on: [name], note: `system tables of ${version}` }] : [];
}

/** Plans a rolling update of the cluster's members that need a restart, a resize or a rebuild. */
function restartMembers(context: PlanContext): Step<Action>[] {
  const { desired, staying, pending } = context;
  const { members, authorities = defaultAuthorities, maxUnavailable = 1 } = desired;
  const old = staying.filter(
    ([name, status]) =>
      status.is === "up" &&
      status.primary &&
      (status.current === false ||
        hasToForget(authorities, status) ||
        name in pending.resize ||
        name in pending.rebuild),
  );
  // A single member has no cluster to join.
  const start = members.length === 1 ? "recover" : "join";
  const comesBack = (name: string): Step<Action>[] => [{ do: start, on: [name] }, ...upgradeTables(context, name)];
  return inBatches(
    restartsOf(byWrites(old), context, comesBack).map((round) => [round]),
    Math.min(maxUnavailable, disruptionLimit(members).most),
    ["join", "upgrade"],
  );
}

/**
 * Checks whether a member must restart to stop trusting a removed CA. Galera can load more CAs at runtime, but drops
 * one only when it restarts. A member that was never verified does not need this restart.
 */
const hasToForget = (authorities: string[], status: Prepared): boolean =>
  status.hasHadData && (status.remembers === true || drops(authorities, status));

/** Returns the names sorted by bytes written. The member that clients write to is last, so they fail over once. */
const byWrites = (statuses: Statuses): string[] =>
  statuses
    .map(([name, status]) => ({ name, written: (status.is === "up" && status.written) || 0 }))
    .sort((a, b) => a.written - b.written)
    .map(({ name }) => name);

const letLeave = ({ desired, counted, seed }: PlanContext): Step<"leave">[] =>
  oneByOne(
    "leave",
    namesWhere(counted, (status, name) => !desired.members.includes(name) && (mayRun(status) || seed.includes(name))),
  );

/** Checks whether any member's volume marker differs from that of a verified, running cluster. */
const isUntidy = ({ guests }: PlanContext): boolean =>
  guests.some(
    ([, { hasHadData, left, chosenOver, held }]) => !hasHadData || left || chosenOver !== undefined || held === true,
  );

/** Returns the number of members that may be unavailable at the same time, and the reason for that limit. */
export const disruptionLimit = (members: string[]): { most: number; because: string } => mostAway(members.length);
