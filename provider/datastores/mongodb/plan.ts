import { outlookOf, prepareMembers, type Outlook as OutlookOf } from "../../member/outlook";
import { namesWhere, type Sights as SightsOf } from "../../member/sight";
import { situationOf, type Situation } from "../../member/situation";
import { announced, restartsOfSilent, together, told, type Step } from "../../planning/step";
import { rest } from "../../planning/stopping";
import type { Wanted } from "../../planning/topology";
import { chosenBy, hasLostMajority, ledBy } from "./decision";
import { hops } from "./hops";
import { addShards, cleanReturned, fillSets, letLeave } from "./membership";
import { model } from "./memory";
import { balance, changeInTurn } from "./restarts";
import { groupOf, hasVolume, roleOf, type Role } from "./roles";
import { unsafe, unsound } from "./rules";
import { entriesIn, setsOf, shardingOf, type ReplicaSet } from "./sets";
import {
  evidence,
  returns,
  serves,
  ups,
  type Prepared,
  type Sharding,
  type Sight,
  type Sights,
  type Up,
} from "./sight";

export type Do =
  | "install"
  | "mount"
  | "configure"
  /** Starts a server on what it has. Its volume says no more that it left. */
  | "start"
  /** On a primary: its set's administrator gets the wanted password. */
  | "secure"
  | "clean"
  /** Initiates the config servers' replica set, with this member alone, and makes its administrator. */
  | "bootstrap"
  /** The same for a shard. */
  | "initiate"
  /** Makes the member that a person has chosen the only voter of its replica set, by force. */
  | "recover"
  /** On a primary: takes the member `what` out of its set. */
  | "remove"
  /**
   * Brings a member into its replica set: takes the vote of one that lost its data, starts it empty, adds it without a
   * vote, and gives it one when it has all data. One change at a time, each once the one before is committed.
   */
  | "join"
  /** Adds the shard `what` to the cluster, or ends its removal. Its volumes say no more that it left. */
  | "add"
  /** Stops the balancer, and leaves word in the cluster that this was ours. */
  | "pause"
  /** These three read anew who is primary: it first steps down, and is never forced to. */
  | "restart"
  | "resize"
  | "rebuild"
  /** Starts the balancer again. */
  | "resume"
  /**
   * Marks the volumes of the shard `what` as left, has its data and databases go to the others, and removes it. That may
   * outlast a run: the next one goes on.
   */
  | "drain"
  /** Takes a member out of its set, unless `what` says that its whole shard goes, and stops it. A primary steps down. */
  | "leave"
  /** Raises the feature compatibility version to `what`. */
  | "commit"
  | "hold"
  | "verify";

/** What the phases of a plan go by, once nothing forbids one. */
interface Outlook extends OutlookOf<Sight> {
  sets: ReplicaSet[];
  /** Undefined before there are config servers. */
  sharding?: Sharding;
  /** Members whose guests this plan prepares. */
  guests: SightsOf<Prepared>;
}

/**
 * Pure: the steps from what is seen to a cluster of the wanted members. Whoever has data serves them first. Then the
 * config servers come, then shards, then routers; who is no longer wanted leaves last.
 */
export function plan(wanted: Wanted, seen: Record<string, Sight>): Step<Do>[] {
  const situation = withoutVolumes(situationOf(wanted, seen, model.afterServerReplaced));
  const { counted, staying } = situation;
  if (wanted.state === "stopped") return stopInOrder(wanted.members, counted);
  const refusal = unsafe({ ...situation, replaced: wanted.replace ?? [] });
  if (refusal) throw refusal;

  const outlook = withSets(outlookOf(wanted, seen, situation, hops));
  const { guests } = outlook;
  const inTurn = namesWhere(counted, serves);
  const preparation = prepareMembers(outlook, { guests, inTurn, mayRun: ({ is }) => is !== "down", evidence });
  const returning = [...namesWhere(counted, returns), ...stillNeeded(outlook)];
  const silent = namesWhere(staying, ({ is }) => is === "silent");
  // What a replica set has, and who leads it, is told by members that run: all else is planned then.
  if (returning.length > 0 || silent.length > 0)
    return [
      ...preparation,
      ...startInOrder([...returning, ...routersAfter(outlook)]),
      ...restartsOfSilent(silent),
      ...lookAgain(outlook),
    ];
  const chosen = chosenBy(wanted.recovery, outlook.sets);
  if (chosen !== undefined) return recoverFrom(chosen, outlook);
  const refused = unsound(outlook);
  if (refused) throw refused;

  const steps = [
    ...preparation,
    ...secureSets(outlook),
    ...cleanReturned(outlook),
    ...fillSets(outlook),
    ...startInOrder(downRouters(outlook)),
    ...addShards(outlook),
    ...changeInTurn(outlook, mayBeAway(wanted.members).most),
    ...letLeave(outlook),
    ...commitVersion(outlook),
  ];
  return steps.length > 0 || isUntidy(outlook) ? [...steps, { do: "verify", on: wanted.members }] : [];
}

/** Has a replica set go on from one member. Each other set that has lost its majority needs a decision of its own. */
function recoverFrom(chosen: string, outlook: Outlook): Step<Do>[] {
  const { wanted, seen, sets } = outlook;
  const isLast = sets.filter(hasLostMajority).length === 1;
  const then = isLast ? plan(wanted, ledBy(chosen, seen)) : lookAgain(outlook);
  return [{ do: "recover", on: [chosen], words: "writes that only the others had are given up" }, ...then];
}

/** Takes routers for members whose volume lacks nothing, and has no data: they have none. */
function withoutVolumes(situation: Situation<Sight>): Situation<Sight> {
  const own = { mounted: true, data: false, hasHadData: false, left: false };
  const asMounted = (sights: Sights): Sights =>
    sights.map(([name, sight]) => [name, hasVolume(name) || !("installed" in sight) ? sight : { ...sight, ...own }]);
  const { staying, leaving, counted } = situation;
  return { ...situation, staying: asMounted(staying), leaving: asMounted(leaving), counted: asMounted(counted) };
}

function withSets(outlook: OutlookOf<Sight>): Outlook {
  const { wanted, counted } = outlook;
  const sets = setsOf(wanted.members, counted);
  return {
    ...outlook,
    sets,
    sharding: shardingOf(sets),
    guests: counted.flatMap(([name, sight]): SightsOf<Prepared> =>
      "installed" in sight && (wanted.members.includes(name) || returns(sight)) ? [[name, sight]] : [],
    ),
  };
}

/**
 * Members that are down and were to leave with their shard, and that the cluster still has: power was lost before others
 * had all of its data.
 */
const stillNeeded = ({ sets, sharding }: Outlook): string[] =>
  sets
    .filter(({ name }) => sharding !== undefined && name in sharding.shards)
    .flatMap((set) =>
      namesWhere(
        set.sights,
        (sight, name) =>
          sight.is === "down" && sight.data && sight.left && (!set.primary || entriesIn(set).includes(name)),
      ),
    );

const inOrder: Role[] = ["config", "shard", "router"];

/** Without config servers a shard waits, and without shards a router has nothing to serve. */
const startInOrder = (names: string[]): Step<"start">[] =>
  inOrder.flatMap((role) =>
    together(
      "start",
      names.filter((name) => roleOf(name) === role),
    ),
  );

const hadData = (sight: Sight): boolean => "hasHadData" in sight && sight.hasHadData;

const downRouters = ({ staying }: Outlook): string[] =>
  namesWhere(staying, ({ is }, name) => is === "down" && !hasVolume(name));

/** Routers that can start once all that have data did: not before it is known that the config servers have a majority. */
const routersAfter = (outlook: Outlook): string[] =>
  outlook.staying.every(
    ([name, sight]) => roleOf(name) !== "config" || serves(sight) || (returns(sight) && hadData(sight)),
  )
    ? downRouters(outlook)
    : [];

/** In the opposite order, with the balancer first: no data are on their way between shards, and no client writes. */
function stopInOrder(members: string[], counted: Sights): Step<"pause" | "hold">[] {
  const sets = setsOf(members, counted);
  const holds = rest({
    members,
    sights: counted,
    evidence: evidence(counted),
    isIn: serves,
    inOrder: (running) => [...inOrder].reverse().map((role) => running.filter((name) => roleOf(name) === role)),
  });
  const routing = namesWhere(counted, ({ is }, name) => is === "up" && !hasVolume(name));
  return [...balance("pause", routing, holds.length > 0 && shardingOf(sets)?.balancer === "on"), ...holds];
}

/** Announces a look at the cluster, and what is due after that. */
function lookAgain(outlook: Outlook): Step<Do>[] {
  const { staying, leaving, due, hop, sharding } = outlook;
  const isAny = (holds: (sight: Sight, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  const needed = stillNeeded(outlook);
  // Before the config servers run nobody tells whether the cluster still has a shard.
  const mayBeNeeded = (name: string, sight: Sight) =>
    needed.includes(name) || (sharding === undefined && sight.is === "down" && sight.data);
  const isBegun = [...staying, ...leaving].some(([, sight]) => hadData(sight));
  return announced({
    verify: true,
    bootstrap: !isBegun,
    clean: isAny((sight) => "left" in sight && sight.left),
    restart: isAny((sight) => sight.is === "up" && !sight.current),
    resize: isAny(({ is }, name) => is !== "down" && name in due.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in due.rebuild),
    leave: leaving.some(([name, sight]) => sight.is !== "down" || returns(sight) || mayBeNeeded(name, sight)),
    commit: Object.keys(hop).length > 0 || isAny((sight, name) => sight.is === "up" && isBehind(name, sight)),
  });
}

const isUnsecured = ([, { secured }]: [string, Up]): boolean => !secured;

/** Administrators are those of a replica set: its primary changes them for all. */
const secureSets = ({ sets, counted }: Outlook): Step<"secure">[] =>
  together(
    "secure",
    sets.flatMap(({ primary, sights }) => (primary && ups(sights).some(isUnsecured) ? [primary[0]] : [])),
  ).map((step) => ({ ...step, ...told("passwords", counted) }));

/**
 * Whether data do not use the features of a version yet, as a config server says: a new shard has older ones until it is
 * added.
 */
const isBehind = (name: string, { features, version }: Pick<Up, "features" | "version">): boolean =>
  roleOf(name) === "config" && features !== undefined && version !== undefined && features !== version;

/**
 * Lets data use the features of another major version, once all members have that. It is a step of its own and the last:
 * until then the former version can still open them.
 */
function commitVersion({ wanted, staying, hop }: Outlook): Step<"commit">[] {
  const running = ups(staying);
  const versions = new Set(running.map(([name, { version }]) => hop[name]?.to ?? version));
  const [version] = versions;
  const late = running.find(([name, { features }]) => isBehind(name, { features, version }));
  // A preview does not know the features if no config server answered last time. They are old until all are upgraded.
  const isKnown = running.some(([name, { features }]) => roleOf(name) === "config" && features !== undefined);
  const former = isKnown ? late?.[1].features : Object.values(hop)[0]?.from;
  if (versions.size !== 1 || former === undefined) return [];
  const words = `to the features of ${version}: there is no way back to ${former} after this`;
  return [{ do: "commit", on: wanted.members.filter((name) => !hasVolume(name)).slice(0, 1), what: version, words }];
}

/** Whether a wanted member's marks are not those of a cluster that runs. */
const isUntidy = ({ guests }: Outlook): boolean =>
  guests.some(([name, { hasHadData, left, held }]) => (hasVolume(name) && !hasHadData) || left || held !== undefined);

/** How many members may be away at a time, and why no more: a set of three has its majority without one of them. */
export const mayBeAway = (members: string[]): { most: number; because: string } => ({
  most: new Set(members.filter((name) => roleOf(name) === "shard").map(groupOf)).size,
  because: "one of each shard may be away",
});
