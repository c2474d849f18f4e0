import { outlookOf, prepareMembers, restartsOf, waitsForImage, type Outlook as OutlookOf } from "../../member/outlook";
import { namesWhere, type Sights as SightsOf } from "../../member/sight";
import { situationOf, type Situation } from "../../member/situation";
import { abreast, mostAway, oneByOne, restartsOfSilent, together, told, type Step } from "../../planning/step";
import { rest } from "../../planning/stopping";
import type { Wanted } from "../../planning/topology";
import { drops, only } from "../../security/authorities";
import { isGivenUp } from "./decision";
import { adopts, hops } from "./hops";
import { letIn } from "./lockout";
import { model } from "./memory";
import { startAsDecided, startOf, startOver, type Start } from "./origin";
import { noFullTransfer, unsafe } from "./rules";
import {
  differingAccounts,
  evidence,
  historyOf,
  isAlive,
  isLockedOut,
  mayRun,
  runs,
  tellsPosition,
  type Prepared,
  type Sight,
  type Sights,
} from "./sight";

export type Do =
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
interface Outlook extends OutlookOf<Sight> {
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
  guests: SightsOf<Sight & Prepared>;
}

/**
 * Pure: the steps from what is seen to a running cluster of the wanted members. Whoever is seen and not wanted leaves;
 * joins come before restarts and these before leaves, each one member at a time. Address lists are written first: no
 * restart in the middle then finds a member that knows fewer than there will be. Who leaves is prepared only if the
 * cluster starts from it.
 */
export function plan(wanted: Wanted, seen: Record<string, Sight>): Step<Do>[] {
  const situation = situationOf(wanted, seen, model.afterServerReplaced);
  const { counted } = situation;
  if (wanted.state === "stopped") return stopInOrder(wanted.members, counted, seen);
  const refusal = unsafe({ ...situation, replaced: wanted.replace ?? [], recovery: wanted.recovery });
  if (refusal) throw refusal;
  const locked = namesWhere(counted, isLockedOut);
  const { vendor = "mariadb" } = wanted;
  if (locked.length > 0) return letIn(counted, locked, vendor === "percona" ? "mysql" : "mariadb");

  const common = outlookOf(wanted, seen, situation, hops[vendor as keyof typeof hops]);
  const lost = lostOf(situation);
  // They had their time to find each other and did not. What each holds is seen once it is down; who starts, then too.
  if (lost.length > 0) return [{ do: "stop", on: lost }, announce(startOver(counted))];

  const outlook = withStart(common);
  const { guests, running } = outlook;
  const preparation = prepareMembers(outlook, { guests, inTurn: running, mayRun, evidence });
  const look = lookAgain(outlook);
  if (look.length > 0) return [...preparation, ...look];
  const refused = noFullTransfer(wanted.version, running, outlook.joining, new Map(counted));
  if (refused) throw refused;

  const steps = [
    ...stopOutsiders(outlook),
    ...preparation,
    ...startCluster(outlook),
    ...secureAccounts(outlook),
    ...cleanJoining(outlook),
    ...joinMembers(outlook),
    ...restartsOfSilent(outlook.unconfigured),
    ...upgradeRunning(outlook),
    ...restartMembers(outlook),
    ...letLeave(outlook),
    ...adopts(wanted, seen, outlook.hop),
  ];
  return [...steps, ...verifyAfter(steps, outlook)];
}

/** Ends every plan that changes something. By itself, it repairs the members' markers and their recovery agents. */
function verifyAfter(steps: Step<Do>[], outlook: Outlook): Step<"verify">[] {
  const verify = { do: "verify" as const, on: outlook.wanted.members };
  if (steps.length > 0 || isUntidy(outlook)) return [verify];
  const isRecoveryOff = outlook.guests.some(([, { recoveryOff }]) => recoveryOff);
  return isRecoveryOff ? [{ ...verify, words: "switches automatic recovery on" }] : [];
}

/** A step on whom is seen only after the steps before. */
const announce = (act: Do): Step<Do> => ({ do: act, on: [] });

const stopInOrder = (members: string[], counted: Sights, seen: Record<string, Sight>): Step<"hold">[] =>
  rest({
    members,
    sights: counted,
    evidence: evidence(counted),
    isIn: (sight) => sight.is === "up" && runs(sight) && sight.size === members.length,
    inOrder: (waiting) => inOrder(waiting, seen),
  });

/** Who is in nobody's quorum first; then one after another, so that who is last has all of the writes, and says so. */
function inOrder(waiting: string[], seen: Record<string, Sight>): string[][] {
  const outside = waiting.filter((name) => !runs(seen[name]!));
  const inside = waiting.filter((name) => !outside.includes(name));
  return [outside, ...inside.map((name) => [name])];
}

const isSilent = ({ is }: Sight): boolean => is === "silent";

/** Members that are up or starting while no cluster runs. A silent one may be in a cluster. */
const lostOf = ({ counted, staying }: Situation<Sight>): string[] =>
  [...namesWhere(counted, runs), ...namesWhere(staying, isSilent)].length > 0 ? [] : namesWhere(counted, isAlive);

/** Adds to an outlook who runs, and how the cluster begins where nobody does. */
function withStart(outlook: OutlookOf<Sight>): Outlook {
  const { wanted, staying, counted } = outlook;
  const running = namesWhere(counted, runs);
  const silent = namesWhere(staying, isSilent);
  const start = running.length + silent.length > 0 ? undefined : chooseStart(wanted, counted);
  const seed = start ? [start.on] : [];
  const isHandled = (sight: Sight, name: string) =>
    [...wanted.members, ...seed].includes(name) ||
    // Where the cluster starts is seen only once all that may tell their position can.
    (running.length === 0 && !start && sight.is === "down" && tellsPosition(sight.data));
  return {
    ...outlook,
    running,
    silent,
    unconfigured: namesWhere(staying, (sight) => sight.is === "silent" && !sight.configured),
    start,
    seed,
    joining: wanted.members.filter((name) => ![...running, ...seed, ...silent].includes(name)),
    guests: counted.flatMap(([name, sight]) =>
      "installed" in sight && isHandled(sight, name) ? [[name, sight] as const] : [],
    ) as SightsOf<Sight & Prepared>,
  };
}

const chooseStart = ({ recovery }: Wanted, counted: Sights): Start | undefined =>
  recovery ? startAsDecided(recovery, counted) : startOf(counted);

/** What follows the preparation where more can be seen after it: then all else is planned. */
function lookAgain({ running, silent, unconfigured, start, counted }: Outlook): Step<Do>[] {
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
const stopOutsiders = ({ staying }: Outlook): Step<"stop">[] =>
  together(
    "stop",
    namesWhere(staying, (sight) => sight.is === "up" && !sight.primary),
  );

const startCluster = ({ start, seed }: Outlook): Step<"bootstrap" | "recover">[] =>
  together(start?.do ?? "bootstrap", seed).map((step) => ({
    ...step,
    ...(start?.over && { what: JSON.stringify(start.over) }),
  }));

const secureAccounts = ({ start, seed, counted, running }: Outlook): Step<"secure">[] =>
  together("secure", start?.do === "bootstrap" ? seed : toSecure(counted, running)).map((step) => ({
    ...step,
    ...(differingAccounts(counted) && { words: "accounts that not all members know" }),
    ...told("passwords", counted),
  }));

/** One of those that run, for all of them: one that is not secured itself, if it can be. */
function toSecure(sights: Sights, running: string[]): string[] {
  const open = namesWhere(sights, (sight) => sight.is === "up" && !sight.secured);
  if (open.length === 0) return differingAccounts(sights) ? running.slice(0, 1) : [];
  return [...open.filter((name) => running.includes(name)), ...running].slice(0, 1);
}

/** Puts aside what joining members hold and the cluster goes on without. */
function cleanJoining({ seen, counted, running, seed, start, joining }: Outlook): Step<"clean">[] {
  const history = historyOf(seen[running[0] ?? seed[0]!]!);
  const origin = counted.filter(([name]) => [...running, ...seed].includes(name));
  const givenUp = joining.filter((name) => (start?.over ? name in start.over : isGivenUp(origin, name, seen[name]!)));
  const strange = joining.filter((name) => !givenUp.includes(name) && leftWithAnother(history, seen[name]!));
  return [
    ...together("clean", strange),
    ...together("clean", givenUp).map((step) => ({ ...step, what: "given-up", words: "what is there is kept aside" })),
  ];
}

/** Holds data that it took along when it left, and that are not what the cluster runs on now. */
const leftWithAnother = (history: string | undefined, sight: Sight): boolean =>
  sight.is === "down" &&
  sight.left &&
  sight.data.is !== "none" &&
  historyOf(sight) !== undefined &&
  historyOf(sight) !== history;

const joinMembers = (outlook: Outlook): Step<"join" | "upgrade">[] =>
  outlook.joining.flatMap((name) => [...together("join", [name]), ...upgradeUnlessWaiting(outlook, name)]);

const upgradeRunning = (outlook: Outlook): Step<"upgrade">[] =>
  [...outlook.running, ...outlook.seed]
    .filter((name) => outlook.wanted.members.includes(name))
    .flatMap((name) => upgradeUnlessWaiting(outlook, name));

const upgradeUnlessWaiting = (outlook: Outlook, name: string): Step<"upgrade">[] =>
  waitsForImage(outlook, name) ? [] : upgradeTables(outlook, name);

/**
 * Upgrades the system tables of a member that gets another version, or has one that they are not of. Percona's server
 * does that itself when it starts.
 */
function upgradeTables({ wanted, seen, hop }: Outlook, name: string): Step<"upgrade">[] {
  if (wanted.vendor === "percona") return [];
  const { version: installed, tables } = seen[name] as Partial<Prepared>;
  const version = hop[name]?.to ?? (installed && (wanted.version ?? installed));
  const isDue = hop[name] !== undefined || (tables !== undefined && tables !== version);
  return version !== undefined && isDue ? [{ do: "upgrade", on: [name], words: `system tables of ${version}` }] : [];
}

/** Restarts members of the cluster that wait for it, or gives their servers what is due. */
function restartMembers(outlook: Outlook): Step<Do>[] {
  const { wanted, staying, due } = outlook;
  const { members, authorities = only, maxUnavailable = 1 } = wanted;
  const old = staying.filter(
    ([name, sight]) =>
      sight.is === "up" &&
      sight.primary &&
      (sight.current === false || hasToForget(authorities, sight) || name in due.resize || name in due.rebuild),
  );
  // Alone it has no cluster to join.
  const start = members.length === 1 ? "recover" : "join";
  const comesBack = (name: string): Step<Do>[] => [{ do: start, on: [name] }, ...upgradeTables(outlook, name)];
  return abreast(
    restartsOf(byWrites(old), outlook, comesBack).map((round) => [round]),
    Math.min(maxUnavailable, mayBeAway(members).most),
    ["join", "upgrade"],
  );
}

/**
 * Galera reads who else is to be trusted while it runs; whom it trusts already it forgets at a start alone. Of one that
 * was never verified nobody has to forget anything.
 */
const hasToForget = (authorities: string[], sight: Prepared): boolean =>
  sight.hasHadData && (sight.remembers === true || drops(authorities, sight));

/** The one that clients write to comes last: they have to find another only once. */
const byWrites = (sights: Sights): string[] =>
  sights
    .map(([name, sight]) => ({ name, written: (sight.is === "up" && sight.written) || 0 }))
    .sort((a, b) => a.written - b.written)
    .map(({ name }) => name);

const letLeave = ({ wanted, counted, seed }: Outlook): Step<"leave">[] =>
  oneByOne(
    "leave",
    namesWhere(counted, (sight, name) => !wanted.members.includes(name) && (mayRun(sight) || seed.includes(name))),
  );

/** Whether a member's marks are not those of a verified cluster that runs. */
const isUntidy = ({ guests }: Outlook): boolean =>
  guests.some(
    ([, { hasHadData, left, chosenOver, held }]) => !hasHadData || left || chosenOver !== undefined || held === true,
  );

/** How many members may be away at a time, and why no more. */
export const mayBeAway = (members: string[]): { most: number; because: string } => mostAway(members.length);
