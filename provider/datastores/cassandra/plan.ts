import { outlookOf, prepareMembers, restartsOf, type Outlook as OutlookOf } from "../../member/outlook";
import { namesOf, namesWhere, sightsWhere, type Sights as SightsOf } from "../../member/sight";
import { situationOf } from "../../member/situation";
import { abreast, announced, oneByOne, restartsOfSilent, together, told, type Step } from "../../planning/step";
import { rest } from "../../planning/stopping";
import type { Wanted } from "../../planning/topology";
import { only } from "../../security/authorities";
import { hops } from "./hops";
import { model } from "./memory";
import { noStreamBetweenMajors, unsafe } from "./rules";
import { ownCopies, seedsAmong, spreadAccounts } from "./seeds";
import {
  evidence,
  hasPlace,
  lettersIn,
  serves,
  standingsOf,
  ups,
  type Prepared,
  type Sight,
  type Sights,
  type Standing,
  type Up,
} from "./sight";

export type Do =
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
interface Outlook extends OutlookOf<Sight> {
  /** Members whose guests this plan prepares. */
  guests: SightsOf<Sight & Prepared>;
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
export function plan(wanted: Wanted, seen: Record<string, Sight>): Step<Do>[] {
  const situation = situationOf(wanted, seen, model.afterServerReplaced);
  const { counted } = situation;
  if (wanted.state === "stopped") return stopTogether(wanted.members, counted);
  const refusal = unsafe({ ...situation, replaced: wanted.replace ?? [] });
  if (refusal) throw refusal;

  const outlook = withRing(outlookOf(wanted, seen, situation, hops));
  const { guests, serving, standings } = outlook;
  // A package may stop its server and start it again: those that serve get theirs one after another.
  const preparation = prepareMembers(outlook, { guests, inTurn: serving, mayRun: ({ is }) => is !== "down", evidence });
  const returning = [...standings].filter(([, standing]) => standing === "returns").map(([name]) => name);
  const silent = namesWhere(situation.staying, ({ is }) => is === "silent");
  // What the ring looks like is told by those that run in it: all else is planned then.
  if (returning.length > 0 || silent.length > 0)
    return [...preparation, ...startAgain(returning, outlook), ...restartsOfSilent(silent), ...lookAgain(outlook)];
  const refused = noStreamBetweenMajors(outlook, moversIn(outlook));
  if (refused) throw refused;

  const steps = [
    ...preparation,
    ...endMoves(outlook),
    ...cleanJoining(outlook),
    ...beginRing(outlook),
    ...mendRing(outlook),
    ...secureAccounts(outlook),
    ...joinMembers(outlook),
    ...tidyMembers(outlook),
    ...restartMembers(outlook),
    ...letLeave(outlook),
  ];
  return steps.length > 0 || isUntidy(outlook) ? [...steps, { do: "verify", on: wanted.members }] : [];
}

const stopTogether = (members: string[], counted: Sights): Step<"hold">[] =>
  rest({
    members,
    sights: counted,
    evidence: evidence(counted),
    isIn: (sight) => sight.is === "up" && isWhole(sight.ring, members),
    inOrder: (running) => [running],
  });

/** Whether a ring has just these members, and all of them are up and normal. */
const isWhole = (ring: Record<string, string>, members: string[]): boolean =>
  Object.keys(ring).length === members.length && members.every((name) => ring[name] === "UN");

/** Adds to an outlook what each member is to the ring. */
function withRing(outlook: OutlookOf<Sight>): Outlook {
  const { wanted, staying, counted } = outlook;
  const standings = standingsOf(counted);
  const serving = namesWhere(counted, serves);
  const { lost, dead } = missingIn(outlook, standings);
  const isHalfway = (sight: Sight, name: string) => standings.get(name) === "new" && sight.is !== "down";
  const joining = namesWhere(staying, (_, name) => ["new", "left", "leaves"].includes(standings.get(name)!));
  const begins = (name: string) => serving.length === 0 && name === joining[0];
  const halfway = namesWhere(counted, isHalfway).filter((name) => !begins(name));
  // Who gets rows waits for all that have some: while one of these is lost it is sent back.
  const isRingWhole = serving.length > 0 && lost.length + dead.length === 0;
  const mayEnd = (name: string) => wanted.members.includes(name) && isRingWhole;
  const ending = halfway.filter(mayEnd);
  const isPrepared = (name: string) => [...wanted.members, ...lost].includes(name) || standings.get(name) === "returns";
  return {
    ...outlook,
    standings,
    guests: counted.flatMap(([name, sight]) =>
      "installed" in sight && isPrepared(name) ? [[name, sight] as const] : [],
    ) as SightsOf<Sight & Prepared>,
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
      copies: Math.min(...ups(counted).map(([, sight]) => (serves(sight) ? sight.own : 3)), serving.length > 0 ? 3 : 1),
    },
  };
}

/** The members whose place in the ring is there without them: those that come back, and those that do not. */
function missingIn(
  { wanted, counted, forgotten }: OutlookOf<Sight>,
  standings: Map<string, Standing>,
): Pick<Outlook, "lost" | "dead"> {
  const all = sightsWhere(counted, (_, name) => standings.get(name) === "lost");
  // One that is no longer wanted may hold rows that no other has: it first gets the rest of them, and then hands over.
  const lost = namesWhere(all, (sight, name) => wanted.members.includes(name) || sight.is !== "down" || sight.data);
  return {
    lost,
    dead: [
      ...forgotten.filter((name) => hasPlace(counted, name)),
      ...namesOf(all).filter((name) => !lost.includes(name)),
    ],
  };
}

/** All members that rows would come from or go to, beside those that serve and stay. */
const moversIn = ({ wanted, serving, departing, lost, dead, joining }: Outlook): string[] => [
  ...new Set([...lost, ...joining, ...dead, ...departing, ...serving.filter((name) => !wanted.members.includes(name))]),
];

/**
 * Starts members that have their data: first those by which the others find the ring. Those that are no longer wanted
 * come when others tell whether they are in it still.
 */
function startAgain(returning: string[], { wanted, serving }: Outlook): Step<"start">[] {
  if (serving.length > 0) return together("start", returning);
  const staying = returning.filter((name) => wanted.members.includes(name));
  const seeds = seedsAmong(wanted.members).filter((name) => staying.includes(name));
  const others = staying.length > 0 ? staying.filter((name) => !seeds.includes(name)) : returning;
  return [...together("start", seeds), ...together("start", others)];
}

/** Announces a look at the ring, and what is due after that: whom first is seen only then. */
function lookAgain({ staying, leaving, due }: Outlook): Step<Do>[] {
  const isAny = (holds: (sight: Sight, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  return announced({
    verify: true,
    clean: isAny((sight) => "left" in sight && sight.left),
    restart: isAny((sight) => sight.is === "up" && !sight.current),
    resize: isAny(({ is }, name) => is !== "down" && name in due.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in due.rebuild),
    leave: leaving.some(([, sight]) => sight.is !== "down" || (sight.data && !sight.left)),
  });
}

/** Brings to its end what a run that was cut had begun: nobody joins or leaves while another does. */
const endMoves = ({ departing, halfway, wanted }: Outlook): Step<"leave" | "join">[] => [
  ...oneByOne("leave", departing).map((step) => ({
    ...step,
    ...(wanted.members.includes(step.on[0]!) && { words: "it joins anew" }),
  })),
  ...oneByOne("join", halfway),
];

/** Sets aside what members took along when they left, or when the others went on without them: they join as new ones. */
function cleanJoining({ staying, joining, departing, standings }: Outlook): Step<"clean">[] {
  const out = joining.filter((name) => departing.includes(name) || standings.get(name) === "left");
  const unmarked = namesWhere(staying, (sight, name) => out.includes(name) && sight.is === "down" && !sight.left);
  return [
    ...together(
      "clean",
      out.filter((name) => !unmarked.includes(name)),
    ),
    ...together("clean", unmarked).map((step) => ({
      ...step,
      words: "the others went on without it: what is there is kept aside",
    })),
  ];
}

/** Begins a ring of one member, where there is none. It is secured at once: a new ring lets in whoever knows Cassandra. */
const beginRing = ({ serving, joining }: Outlook): Step<"bootstrap" | "secure">[] =>
  serving.length > 0
    ? []
    : [...together("bootstrap", joining.slice(0, 1)), { do: "secure", on: joining.slice(0, 1), what: "1" }];

/**
 * Gives members whose data are gone their rows again, and the place of those that are gone for good to the others. These
 * first compare their rows: a write that one of them missed would else be lost if the rows came from there.
 */
function mendRing({ lost, dead, serving, seen }: Outlook): Step<"repair" | "remove" | "join">[] {
  // One that runs gets its rows already, after such a comparison.
  const isAnyDown = [...dead, ...lost.filter((name) => seen[name]!.is === "down")].length > 0;
  return [
    ...oneByOne("repair", isAnyDown && serving.length > 1 ? serving : []),
    ...dead.map((name) => ({
      do: "remove" as const,
      on: serving.slice(0, 1),
      what: name,
      words: `${name} is gone for good`,
    })),
    ...oneByOne("join", lost).map((step) => ({ ...step, what: "lost", words: "gets all rows from the others" })),
  ];
}

/**
 * One member secures all, for roles are the ring's. The accounts stay on as many members as they are. The provider's own
 * password changes with the authority that signs.
 */
function secureAccounts({ wanted, counted, accounts }: Outlook): Step<"secure">[] {
  const [signer] = wanted.authorities ?? only;
  const isDue = (sight: Up) => serves(sight) && (!sight.secured || (sight.authorities?.[0] ?? signer) !== signer);
  const on = namesWhere(ups(counted), isDue).slice(0, 1);
  return together("secure", on).map((step) => ({
    ...step,
    what: String(accounts.copies),
    ...told("passwords", counted),
  }));
}

/**
 * New members join one after another: two that join side by side would take ranges from each other. The accounts follow
 * them at once: a member that is lost before would take some along.
 */
function joinMembers({ wanted, serving, lost, joining, halfway, accounts }: Outlook): Step<"join" | "secure">[] {
  const coming = serving.length > 0 ? joining.slice(halfway.length) : joining.slice(1);
  const there =
    wanted.members.filter((name) => [...serving, ...lost, ...joining].includes(name)).length - coming.length;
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
function tidyMembers({ staying, serving, joining }: Outlook): Step<"tidy">[] {
  const last = serving.length + joining.length > 1 ? joining.at(-1) : undefined;
  const hasSurplus = (sight: Sight) => "surplus" in sight && sight.surplus === true;
  return oneByOne(
    "tidy",
    namesWhere(staying, (sight, name) => hasSurplus(sight) || (last !== undefined && name !== last)),
  );
}

/** Restarts members of the ring that wait for it, or gives their servers what is due: rack by rack. */
function restartMembers(outlook: Outlook): Step<Do>[] {
  const { staying, due } = outlook;
  const waiting = ups(staying)
    .filter(([name, sight]) => serves(sight) && (!sight.current || name in due.resize || name in due.rebuild))
    .sort(([, a], [, b]) => a.rack.localeCompare(b.rack))
    .map(([name]) => name);
  const comesBack = (name: string): Step<Do>[] => [{ do: "start", on: [name] }];
  const rounds = abreast(
    restartsOf(waiting, outlook, comesBack).map((round) => [round]),
    1,
    [],
  );
  return [...rounds, ...upgradeFiles(outlook)];
}

/** Members write their files anew in the format of another major version, once all have that. */
function upgradeFiles({ hop, wanted, staying }: Outlook): Step<"upgrade">[] {
  const [change] = Object.values(hop);
  // A new server has no version installed yet. It gets the one that last opened the data on its volume.
  const installed = ({ version, writtenBy }: Prepared) => version ?? writtenBy;
  const isOld = (sight: Sight) => "files" in sight && sight.files !== undefined && sight.files !== installed(sight);
  const on = change ? wanted.members : namesWhere(staying, isOld);
  const versionOf = (name: string) => change?.to ?? installed(new Map(staying).get(name) as Prepared);
  return oneByOne("upgrade", on).map((step) => ({ ...step, words: `files of ${versionOf(step.on[0]!)}` }));
}

/**
 * Members that are no longer wanted hand over what they hold, one after another. The accounts are first on no more
 * members than there will be: Cassandra lets nobody go below that.
 */
function letLeave({ wanted, leaving, serving, lost, accounts }: Outlook): Step<"leave" | "secure">[] {
  const leavers = namesWhere(leaving, (_, name) => [...serving, ...lost].includes(name));
  const now = Math.max(accounts.copies, ownCopies(wanted.members.length));
  const copiesWithout = (left: number) => Math.min(now, ownCopies(wanted.members.length + leavers.length - left));
  return [
    ...leavers.flatMap((name, index) => [
      ...spreadAccounts(index === 0 ? now : copiesWithout(index), copiesWithout(index + 1), accounts.on),
      ...together("leave", [name]),
    ]),
    ...spreadAccounts(
      leavers.length === 0 ? now : copiesWithout(leavers.length),
      ownCopies(wanted.members.length),
      accounts.on,
    ),
  ];
}

/** Whether a member's marks are not those of a ring that runs, or members do not all see each other. */
const isUntidy = ({ guests, counted, serving }: Outlook): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held === true) ||
  serving.some((name) => lettersIn(counted, name).some((letters) => letters !== "UN"));

/** How many members may be away at a time, and why no more. */
export const mayBeAway = (): { most: number; because: string } => ({
  most: 1,
  because: "a row is on three members as a rule: with two of them away no majority has it",
});
