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

/** What the phases of a plan go by, once nothing forbids one. */
interface PlanContext extends OutlookOf<Status> {
  /** Members that run in the cluster. */
  running: string[];
  /** Wanted members whose server runs and does not answer. */
  silent: string[];
  /** Those of them that get other options. */
  unconfigured: string[];
  /** How the cluster begins, where none runs and that is known already. */
  start?: Start;
  /** The member that it begins on, if it does. */
  seed: string[];
  /** Wanted members that are neither in the cluster nor silent, nor start it. */
  joining: string[];
  /** Members whose guests this plan prepares. */
  guests: SightsOf<Status & Prepared>;
}

/**
 * Pure: the steps from what is seen to a running cluster of the wanted members. Whoever is seen and not wanted leaves;
 * joins come before restarts and these before leaves, each one member at a time. Address lists are written first: no
 * restart in the middle then finds a member that knows fewer than there will be. Who leaves is prepared only if the
 * cluster starts from it.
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
  // They had their time to find each other and did not. What each holds is seen once it is down; who starts, then too.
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

/** Ends every plan that changes something. By itself, it repairs the members' markers and their recovery agents. */
function verifyAfter(steps: Step<Action>[], context: PlanContext): Step<"verify">[] {
  const verify = { do: "verify" as const, on: context.desired.members };
  if (steps.length > 0 || isUntidy(context)) return [verify];
  const isRecoveryOff = context.guests.some(([, { recoveryOff }]) => recoveryOff);
  return isRecoveryOff ? [{ ...verify, note: "switches automatic recovery on" }] : [];
}

/** A step on whom is seen only after the steps before. */
const announce = (act: Action): Step<Action> => ({ do: act, on: [] });

const stopInOrder = (members: string[], counted: Statuses, observed: Record<string, Status>): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => status.is === "up" && runs(status) && status.size === members.length,
    inOrder: (waiting) => inOrder(waiting, observed),
  });

/** Who is in nobody's quorum first; then one after another, so that who is last has all of the writes, and says so. */
function inOrder(waiting: string[], observed: Record<string, Status>): string[][] {
  const outside = waiting.filter((name) => !runs(observed[name]!));
  const inside = waiting.filter((name) => !outside.includes(name));
  return [outside, ...inside.map((name) => [name])];
}

const isSilent = ({ is }: Status): boolean => is === "silent";

/** Members that are up or starting while no cluster runs. A silent one may be in a cluster. */
const lostOf = ({ counted, staying }: Membership<Status>): string[] =>
  [...namesWhere(counted, runs), ...namesWhere(staying, isSilent)].length > 0 ? [] : namesWhere(counted, isAlive);

/** Adds to an outlook who runs, and how the cluster begins where nobody does. */
function withStart(context: OutlookOf<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const running = namesWhere(counted, runs);
  const silent = namesWhere(staying, isSilent);
  const start = running.length + silent.length > 0 ? undefined : chooseStart(desired, counted);
  const seed = start ? [start.on] : [];
  const isHandled = (status: Status, name: string) =>
    [...desired.members, ...seed].includes(name) ||
    // Where the cluster starts is seen only once all that may tell their position can.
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

/** What follows the preparation where more can be seen after it: then all else is planned. */
function lookAgain({ running, silent, unconfigured, start, counted }: PlanContext): Step<Action>[] {
  // Nobody tells yet what runs, or who has no room is given some: once they answer, more can be seen.
  if ((running.length === 0 && silent.length > 0) || unconfigured.length < silent.length)
    return [...restartsOfSilent(unconfigured), announce("verify")];
  // Servers were made again below data whose position only an installed MariaDB can tell.
  return running.length === 0 && !start ? [announce(startOver(counted))] : [];
}

/**
 * Stops members outside of the cluster that runs. They had their time to find back, are in nobody's quorum, and join
 * anew.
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
    ...(differingAccounts(counted) && { note: "accounts that not all members know" }),
    ...noteFor("passwords", counted),
  }));

/** One of those that run, for all of them: one that is not secured itself, if it can be. */
function toSecure(statuses: Statuses, running: string[]): string[] {
  const open = namesWhere(statuses, (status) => status.is === "up" && !status.secured);
  if (open.length === 0) return differingAccounts(statuses) ? running.slice(0, 1) : [];
  return [...open.filter((name) => running.includes(name)), ...running].slice(0, 1);
}

/** Puts aside what joining members hold and the cluster goes on without. */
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
      note: "what is there is kept aside",
    })),
  ];
}

/** Holds data that it took along when it left, and that are not what the cluster runs on now. */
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
 * Upgrades the system tables of a member that gets another version, or has one that they are not of. Percona's server
 * does that itself when it starts.
 */
function upgradeTables({ desired, observed, upgrades: hop }: PlanContext, name: string): Step<"upgrade">[] {
  if (desired.vendor === "percona") return [];
  const { version: installed, tables } = observed[name] as Partial<Prepared>;
  const version = hop[name]?.to ?? (installed && (desired.version ?? installed));
  const isDue = hop[name] !== undefined || (tables !== undefined && tables !== version);
  return version !== undefined && isDue ? [{ do: "upgrade", on: [name], note: `system tables of ${version}` }] : [];
}

/** Restarts members of the cluster that wait for it, or gives their servers what is due. */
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
  // Alone it has no cluster to join.
  const start = members.length === 1 ? "recover" : "join";
  const comesBack = (name: string): Step<Action>[] => [{ do: start, on: [name] }, ...upgradeTables(context, name)];
  return inBatches(
    restartsOf(byWrites(old), context, comesBack).map((round) => [round]),
    Math.min(maxUnavailable, disruptionLimit(members).most),
    ["join", "upgrade"],
  );
}

/**
 * Galera reads who else is to be trusted while it runs; whom it trusts already it forgets at a start alone. Of one that
 * was never verified nobody has to forget anything.
 */
const hasToForget = (authorities: string[], status: Prepared): boolean =>
  status.hasHadData && (status.remembers === true || drops(authorities, status));

/** The one that clients write to comes last: they have to find another only once. */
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

/** Whether a member's marks are not those of a verified cluster that runs. */
const isUntidy = ({ guests }: PlanContext): boolean =>
  guests.some(
    ([, { hasHadData, left, chosenOver, held }]) => !hasHadData || left || chosenOver !== undefined || held === true,
  );

/** How many members may be away at a time, and why no more. */
export const disruptionLimit = (members: string[]): { most: number; because: string } => mostAway(members.length);
