import { planContextOf, prepareMembers, restartsOf, type PlanContext as OutlookOf } from "../../member/planContext";
import { namesOf, namesWhere, sightsWhere, type Statuses as SightsOf } from "../../member/status";
import { membershipOf } from "../../member/membership";
import { inBatches, announced, oneByOne, restartsOfSilent, together, noteFor, type Step } from "../../planning/step";
import { planShutdown } from "../../planning/stopping";
import type { Desired } from "../../planning/spec";
import { defaultAuthorities } from "../../security/authorities";
import { upgradePaths } from "./upgradePaths";
import { model } from "./model";
import { noStreamBetweenMajors, checkSafety } from "./rules";
import { ownCopies, seedsAmong, spreadAccounts } from "./seeds";
import {
  describeMembers,
  hasPlace,
  lettersIn,
  serves,
  standingsOf,
  runningMembers,
  type Prepared,
  type Status,
  type Statuses,
  type Standing,
  type RunningStatus,
} from "./status";

export type Action =
  | "install"
  | "mount"
  | "configure"
  | "bootstrap"
  | "secure"
  | "start"
  | "clean"
  | "repair"
  | "join"
  | "remove"
  | "tidy"
  | "restart"
  | "resize"
  | "rebuild"
  | "leave"
  | "hold"
  | "upgrade"
  | "verify";

/** What the phases of a plan go by, once nothing forbids one. */
interface PlanContext extends OutlookOf<Status> {
  /** Members whose guests this plan prepares. */
  guests: SightsOf<Status & Prepared>;
  /** What each member is to the ring. */
  standings: Map<string, Standing>;
  /** Members that hold their share of the rows and answer. */
  serving: string[];
  /** Members that are on their way out of the ring, or never came into it and are no longer wanted. */
  departing: string[];
  /** Members that have their place in the ring, and get their rows again. */
  lost: string[];
  /** Members that have their place in the ring, and are gone for good. */
  dead: string[];
  /** Wanted members that are to get a place in the ring, in the order in which they come. */
  joining: string[];
  /** Those of them that are at it already. */
  halfway: string[];
  /** The member by which accounts are changed for all, and on how many of them each account is. */
  accounts: { on: string; copies: number };
}

/**
 * Pure: the steps from what is seen to a ring of the wanted members. Ranges of rows move for one member at a time: who
 * is on its way out or in gets there first, then a lost member gets its data again, new ones join, and members that are
 * no longer wanted leave last. Members that only have to be started come before all of that.
 */
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = membershipOf(desired, observed, model.afterServerReplaced);
  const { counted } = membership;
  if (desired.state === "stopped") return stopTogether(desired.members, counted);
  const refusal = checkSafety({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const context = withRing(planContextOf(desired, observed, membership, upgradePaths));
  const { guests, serving, standings } = context;
  // A package may stop its server and start it again: those that serve get theirs one after another.
  const preparation = prepareMembers(context, {
    guests,
    inTurn: serving,
    mayRun: ({ is }) => is !== "down",
    evidence: describeMembers,
  });
  const returning = [...standings].filter(([, standing]) => standing === "returns").map(([name]) => name);
  const silent = namesWhere(membership.staying, ({ is }) => is === "silent");
  // What the ring looks like is told by those that run in it: all else is planned then.
  if (returning.length > 0 || silent.length > 0)
    return [...preparation, ...startAgain(returning, context), ...restartsOfSilent(silent), ...lookAgain(context)];
  const refused = noStreamBetweenMajors(context, moversIn(context));
  if (refused) throw refused;

  const steps = [
    ...preparation,
    ...endMoves(context),
    ...cleanJoining(context),
    ...beginRing(context),
    ...mendRing(context),
    ...secureAccounts(context),
    ...joinMembers(context),
    ...tidyMembers(context),
    ...restartMembers(context),
    ...letLeave(context),
  ];
  return steps.length > 0 || isUntidy(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

const stopTogether = (members: string[], counted: Statuses): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => status.is === "up" && isWhole(status.ring, members),
    inOrder: (running) => [running],
  });

/** Whether a ring has just these members, and all of them are up and normal. */
const isWhole = (ring: Record<string, string>, members: string[]): boolean =>
  Object.keys(ring).length === members.length && members.every((name) => ring[name] === "UN");

/** Adds to an outlook what each member is to the ring. */
function withRing(context: OutlookOf<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const standings = standingsOf(counted);
  const serving = namesWhere(counted, serves);
  const { lost, dead } = missingIn(context, standings);
  const isHalfway = (status: Status, name: string) => standings.get(name) === "new" && status.is !== "down";
  const joining = namesWhere(staying, (_, name) => ["new", "left", "leaves"].includes(standings.get(name)!));
  const begins = (name: string) => serving.length === 0 && name === joining[0];
  const halfway = namesWhere(counted, isHalfway).filter((name) => !begins(name));
  // Who gets rows waits for all that have some: while one of these is lost it is sent back.
  const isRingWhole = serving.length > 0 && lost.length + dead.length === 0;
  const mayEnd = (name: string) => desired.members.includes(name) && isRingWhole;
  const ending = halfway.filter(mayEnd);
  const isPrepared = (name: string) =>
    [...desired.members, ...lost].includes(name) || standings.get(name) === "returns";
  return {
    ...context,
    standings,
    guests: counted.flatMap(([name, status]) =>
      "installed" in status && isPrepared(name) ? [[name, status] as const] : [],
    ) as SightsOf<Status & Prepared>,
    serving,
    departing: [
      ...namesWhere(counted, (_, name) => standings.get(name) === "leaves"),
      ...halfway.filter((name) => !mayEnd(name)),
    ],
    lost,
    dead,
    joining: [...ending, ...joining.filter((name) => !ending.includes(name))],
    halfway: ending,
    accounts: {
      on: [...serving, ...joining][0]!,
      copies: Math.min(
        ...runningMembers(counted).map(([, status]) => (serves(status) ? status.own : 3)),
        serving.length > 0 ? 3 : 1,
      ),
    },
  };
}

/** The members whose place in the ring is there without them: those that come back, and those that do not. */
function missingIn(
  { desired, counted, forgotten }: OutlookOf<Status>,
  standings: Map<string, Standing>,
): Pick<PlanContext, "lost" | "dead"> {
  const all = sightsWhere(counted, (_, name) => standings.get(name) === "lost");
  // One that is no longer wanted may hold rows that no other has: it first gets the rest of them, and then hands over.
  const lost = namesWhere(all, (status, name) => desired.members.includes(name) || status.is !== "down" || status.data);
  return {
    lost,
    dead: [
      ...forgotten.filter((name) => hasPlace(counted, name)),
      ...namesOf(all).filter((name) => !lost.includes(name)),
    ],
  };
}

/** All members that rows would come from or go to, beside those that serve and stay. */
const moversIn = ({ desired, serving, departing, lost, dead, joining }: PlanContext): string[] => [
  ...new Set([
    ...lost,
    ...joining,
    ...dead,
    ...departing,
    ...serving.filter((name) => !desired.members.includes(name)),
  ]),
];

/**
 * Starts members that have their data: first those by which the others find the ring. Those that are no longer wanted
 * come when others tell whether they are in it still.
 */
function startAgain(returning: string[], { desired, serving }: PlanContext): Step<"start">[] {
  if (serving.length > 0) return together("start", returning);
  const staying = returning.filter((name) => desired.members.includes(name));
  const seeds = seedsAmong(desired.members).filter((name) => staying.includes(name));
  const others = staying.length > 0 ? staying.filter((name) => !seeds.includes(name)) : returning;
  return [...together("start", seeds), ...together("start", others)];
}

/** Announces a look at the ring, and what is due after that: whom first is seen only then. */
function lookAgain({ staying, leaving, pending }: PlanContext): Step<Action>[] {
  const isAny = (holds: (status: Status, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  return announced({
    verify: true,
    clean: isAny((status) => "left" in status && status.left),
    restart: isAny((status) => status.is === "up" && !status.current),
    resize: isAny(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in pending.rebuild),
    leave: leaving.some(([, status]) => status.is !== "down" || (status.data && !status.left)),
  });
}

/** Brings to its end what a run that was cut had begun: nobody joins or leaves while another does. */
const endMoves = ({ departing, halfway, desired }: PlanContext): Step<"leave" | "join">[] => [
  ...oneByOne("leave", departing).map((step) => ({
    ...step,
    ...(desired.members.includes(step.on[0]!) && { note: "it joins anew" }),
  })),
  ...oneByOne("join", halfway),
];

/** Sets aside what members took along when they left, or when the others went on without them: they join as new ones. */
function cleanJoining({ staying, joining, departing, standings }: PlanContext): Step<"clean">[] {
  const out = joining.filter((name) => departing.includes(name) || standings.get(name) === "left");
  const unmarked = namesWhere(staying, (status, name) => out.includes(name) && status.is === "down" && !status.left);
  return [
    ...together(
      "clean",
      out.filter((name) => !unmarked.includes(name)),
    ),
    ...together("clean", unmarked).map((step) => ({
      ...step,
      note: "the others went on without it: what is there is kept aside",
    })),
  ];
}

/** Begins a ring of one member, where there is none. It is secured at once: a new ring lets in whoever knows Cassandra. */
const beginRing = ({ serving, joining }: PlanContext): Step<"bootstrap" | "secure">[] =>
  serving.length > 0
    ? []
    : [...together("bootstrap", joining.slice(0, 1)), { do: "secure", on: joining.slice(0, 1), argument: "1" }];

/**
 * Gives members whose data are gone their rows again, and the place of those that are gone for good to the others. These
 * first compare their rows: a write that one of them missed would else be lost if the rows came from there.
 */
function mendRing({ lost, dead, serving, observed }: PlanContext): Step<"repair" | "remove" | "join">[] {
  // One that runs gets its rows already, after such a comparison.
  const isAnyDown = [...dead, ...lost.filter((name) => observed[name]!.is === "down")].length > 0;
  return [
    ...oneByOne("repair", isAnyDown && serving.length > 1 ? serving : []),
    ...dead.map((name) => ({
      do: "remove" as const,
      on: serving.slice(0, 1),
      argument: name,
      note: `${name} is gone for good`,
    })),
    ...oneByOne("join", lost).map((step) => ({ ...step, argument: "lost", note: "gets all rows from the others" })),
  ];
}

/**
 * One member secures all, for roles are the ring's. The accounts stay on as many members as they are. The provider's own
 * password changes with the authority that signs.
 */
function secureAccounts({ desired, counted, accounts }: PlanContext): Step<"secure">[] {
  const [signer] = desired.authorities ?? defaultAuthorities;
  const isDue = (status: RunningStatus) =>
    serves(status) && (!status.secured || (status.authorities?.[0] ?? signer) !== signer);
  const on = namesWhere(runningMembers(counted), isDue).slice(0, 1);
  return together("secure", on).map((step) => ({
    ...step,
    argument: String(accounts.copies),
    ...noteFor("passwords", counted),
  }));
}

/**
 * New members join one after another: two that join side by side would take ranges from each other. The accounts follow
 * them at once: a member that is lost before would take some along.
 */
function joinMembers({ desired, serving, lost, joining, halfway, accounts }: PlanContext): Step<"join" | "secure">[] {
  const coming = serving.length > 0 ? joining.slice(halfway.length) : joining.slice(1);
  const there =
    desired.members.filter((name) => [...serving, ...lost, ...joining].includes(name)).length - coming.length;
  const most = (count: number) => Math.max(accounts.copies, ownCopies(count));
  return [
    ...spreadAccounts(accounts.copies, most(there), accounts.on),
    ...coming.flatMap((name, index) => [
      ...together("join", [name]),
      ...spreadAccounts(most(there + index), most(there + index + 1), accounts.on),
    ]),
  ];
}

/** Members drop the rows that later ones hold now, one after another, for that reads and writes all that they have. */
function tidyMembers({ staying, serving, joining }: PlanContext): Step<"tidy">[] {
  const last = serving.length + joining.length > 1 ? joining.at(-1) : undefined;
  const hasSurplus = (status: Status) => "surplus" in status && status.surplus === true;
  return oneByOne(
    "tidy",
    namesWhere(staying, (status, name) => hasSurplus(status) || (last !== undefined && name !== last)),
  );
}

/** Restarts members of the ring that wait for it, or gives their servers what is due: rack by rack. */
function restartMembers(context: PlanContext): Step<Action>[] {
  const { staying, pending } = context;
  const waiting = runningMembers(staying)
    .filter(
      ([name, status]) => serves(status) && (!status.current || name in pending.resize || name in pending.rebuild),
    )
    .sort(([, a], [, b]) => a.rack.localeCompare(b.rack))
    .map(([name]) => name);
  const comesBack = (name: string): Step<Action>[] => [{ do: "start", on: [name] }];
  const rounds = inBatches(
    restartsOf(waiting, context, comesBack).map((round) => [round]),
    1,
    [],
  );
  return [...rounds, ...upgradeFiles(context)];
}

/** Members write their files anew in the format of another major version, once all have that. */
function upgradeFiles({ upgrades: hop, desired, staying }: PlanContext): Step<"upgrade">[] {
  const [change] = Object.values(hop);
  // A new server has no version installed yet. It gets the one that last opened the data on its volume.
  const installed = ({ version, writtenBy }: Prepared) => version ?? writtenBy;
  const isOld = (status: Status) =>
    "files" in status && status.files !== undefined && status.files !== installed(status);
  const on = change ? desired.members : namesWhere(staying, isOld);
  const versionOf = (name: string) => change?.to ?? installed(new Map(staying).get(name) as Prepared);
  return oneByOne("upgrade", on).map((step) => ({ ...step, note: `files of ${versionOf(step.on[0]!)}` }));
}

/**
 * Members that are no longer wanted hand over what they hold, one after another. The accounts are first on no more
 * members than there will be: Cassandra lets nobody go below that.
 */
function letLeave({ desired, leaving, serving, lost, accounts }: PlanContext): Step<"leave" | "secure">[] {
  const leavers = namesWhere(leaving, (_, name) => [...serving, ...lost].includes(name));
  const now = Math.max(accounts.copies, ownCopies(desired.members.length));
  const copiesWithout = (left: number) => Math.min(now, ownCopies(desired.members.length + leavers.length - left));
  return [
    ...leavers.flatMap((name, index) => [
      ...spreadAccounts(index === 0 ? now : copiesWithout(index), copiesWithout(index + 1), accounts.on),
      ...together("leave", [name]),
    ]),
    ...spreadAccounts(
      leavers.length === 0 ? now : copiesWithout(leavers.length),
      ownCopies(desired.members.length),
      accounts.on,
    ),
  ];
}

/** Whether a member's marks are not those of a ring that runs, or members do not all see each other. */
const isUntidy = ({ guests, counted, serving }: PlanContext): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held === true) ||
  serving.some((name) => lettersIn(counted, name).some((letters) => letters !== "UN"));

/** How many members may be away at a time, and why no more. */
export const disruptionLimit = (): { most: number; because: string } => ({
  most: 1,
  because: "a row is on three members as a rule: with two of them away no majority has it",
});
