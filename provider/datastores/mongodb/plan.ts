import { planContextOf, prepareMembers, type PlanContext as OutlookOf } from "../../member/planContext";
import { namesWhere, type Statuses as SightsOf } from "../../member/status";
import { membershipOf, type Membership } from "../../member/membership";
import { announced, restartsOfSilent, together, noteFor, type Step } from "../../planning/step";
import { planShutdown } from "../../planning/stopping";
import type { Desired } from "../../planning/spec";
import { chosenBy, hasLostMajority, ledBy } from "./decision";
import { upgradePaths } from "./upgradePaths";
import { addShards, cleanReturned, fillSets, letLeave } from "./membership";
import { model } from "./model";
import { balance, changeInTurn } from "./restarts";
import { groupOf, hasVolume, roleOf, type Role } from "./roles";
import { checkSafety, unsound } from "./rules";
import { entriesIn, setsOf, shardingOf, type ReplicaSet } from "./sets";
import {
  describeMembers,
  returns,
  serves,
  runningMembers,
  type Prepared,
  type Sharding,
  type Status,
  type Statuses,
  type RunningStatus,
} from "./status";

export type Action =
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
interface PlanContext extends OutlookOf<Status> {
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
export function plan(desired: Desired, observed: Record<string, Status>): Step<Action>[] {
  const membership = withoutVolumes(membershipOf(desired, observed, model.afterServerReplaced));
  const { counted, staying } = membership;
  if (desired.state === "stopped") return stopInOrder(desired.members, counted);
  const refusal = checkSafety({ ...membership, replaced: desired.replace ?? [] });
  if (refusal) throw refusal;

  const context = withSets(planContextOf(desired, observed, membership, upgradePaths));
  const { guests } = context;
  const inTurn = namesWhere(counted, serves);
  const preparation = prepareMembers(context, {
    guests,
    inTurn,
    mayRun: ({ is }) => is !== "down",
    evidence: describeMembers,
  });
  const returning = [...namesWhere(counted, returns), ...stillNeeded(context)];
  const silent = namesWhere(staying, ({ is }) => is === "silent");
  // What a replica set has, and who leads it, is told by members that run: all else is planned then.
  if (returning.length > 0 || silent.length > 0)
    return [
      ...preparation,
      ...startInOrder([...returning, ...routersAfter(context)]),
      ...restartsOfSilent(silent),
      ...lookAgain(context),
    ];
  const chosen = chosenBy(desired.recovery, context.sets);
  if (chosen !== undefined) return recoverFrom(chosen, context);
  const refused = unsound(context);
  if (refused) throw refused;

  const steps = [
    ...preparation,
    ...secureSets(context),
    ...cleanReturned(context),
    ...fillSets(context),
    ...startInOrder(downRouters(context)),
    ...addShards(context),
    ...changeInTurn(context, disruptionLimit(desired.members).most),
    ...letLeave(context),
    ...commitVersion(context),
  ];
  return steps.length > 0 || isUntidy(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

/** Has a replica set go on from one member. Each other set that has lost its majority needs a decision of its own. */
function recoverFrom(chosen: string, context: PlanContext): Step<Action>[] {
  const { desired, observed, sets } = context;
  const isLast = sets.filter(hasLostMajority).length === 1;
  const then = isLast ? plan(desired, ledBy(chosen, observed)) : lookAgain(context);
  return [{ do: "recover", on: [chosen], note: "writes that only the others had are given up" }, ...then];
}

/** Takes routers for members whose volume lacks nothing, and has no data: they have none. */
function withoutVolumes(membership: Membership<Status>): Membership<Status> {
  const own = { mounted: true, data: false, hasHadData: false, left: false };
  const asMounted = (statuses: Statuses): Statuses =>
    statuses.map(([name, status]) => [
      name,
      hasVolume(name) || !("installed" in status) ? status : { ...status, ...own },
    ]);
  const { staying, leaving, counted } = membership;
  return { ...membership, staying: asMounted(staying), leaving: asMounted(leaving), counted: asMounted(counted) };
}

function withSets(context: OutlookOf<Status>): PlanContext {
  const { desired, counted } = context;
  const sets = setsOf(desired.members, counted);
  return {
    ...context,
    sets,
    sharding: shardingOf(sets),
    guests: counted.flatMap(([name, status]): SightsOf<Prepared> =>
      "installed" in status && (desired.members.includes(name) || returns(status)) ? [[name, status]] : [],
    ),
  };
}

/**
 * Members that are down and were to leave with their shard, and that the cluster still has: power was lost before others
 * had all of its data.
 */
const stillNeeded = ({ sets, sharding }: PlanContext): string[] =>
  sets
    .filter(({ name }) => sharding !== undefined && name in sharding.shards)
    .flatMap((set) =>
      namesWhere(
        set.sights,
        (status, name) =>
          status.is === "down" && status.data && status.left && (!set.primary || entriesIn(set).includes(name)),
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

const hadData = (status: Status): boolean => "hasHadData" in status && status.hasHadData;

const downRouters = ({ staying }: PlanContext): string[] =>
  namesWhere(staying, ({ is }, name) => is === "down" && !hasVolume(name));

/** Routers that can start once all that have data did: not before it is known that the config servers have a majority. */
const routersAfter = (context: PlanContext): string[] =>
  context.staying.every(
    ([name, status]) => roleOf(name) !== "config" || serves(status) || (returns(status) && hadData(status)),
  )
    ? downRouters(context)
    : [];

/** In the opposite order, with the balancer first: no data are on their way between shards, and no client writes. */
function stopInOrder(members: string[], counted: Statuses): Step<"pause" | "hold">[] {
  const sets = setsOf(members, counted);
  const holds = planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: serves,
    inOrder: (running) => [...inOrder].reverse().map((role) => running.filter((name) => roleOf(name) === role)),
  });
  const routing = namesWhere(counted, ({ is }, name) => is === "up" && !hasVolume(name));
  return [...balance("pause", routing, holds.length > 0 && shardingOf(sets)?.balancer === "on"), ...holds];
}

/** Announces a look at the cluster, and what is due after that. */
function lookAgain(context: PlanContext): Step<Action>[] {
  const { staying, leaving, pending, upgrades: hop, sharding } = context;
  const isAny = (holds: (status: Status, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  const needed = stillNeeded(context);
  // Before the config servers run nobody tells whether the cluster still has a shard.
  const mayBeNeeded = (name: string, status: Status) =>
    needed.includes(name) || (sharding === undefined && status.is === "down" && status.data);
  const isBegun = [...staying, ...leaving].some(([, status]) => hadData(status));
  return announced({
    verify: true,
    bootstrap: !isBegun,
    clean: isAny((status) => "left" in status && status.left),
    restart: isAny((status) => status.is === "up" && !status.current),
    resize: isAny(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in pending.rebuild),
    leave: leaving.some(([name, status]) => status.is !== "down" || returns(status) || mayBeNeeded(name, status)),
    commit: Object.keys(hop).length > 0 || isAny((status, name) => status.is === "up" && isBehind(name, status)),
  });
}

const isUnsecured = ([, { secured }]: [string, RunningStatus]): boolean => !secured;

/** Administrators are those of a replica set: its primary changes them for all. */
const secureSets = ({ sets, counted }: PlanContext): Step<"secure">[] =>
  together(
    "secure",
    sets.flatMap(({ primary, sights: statuses }) =>
      primary && runningMembers(statuses).some(isUnsecured) ? [primary[0]] : [],
    ),
  ).map((step) => ({ ...step, ...noteFor("passwords", counted) }));

/**
 * Whether data do not use the features of a version yet, as a config server says: a new shard has older ones until it is
 * added.
 */
const isBehind = (name: string, { features, version }: Pick<RunningStatus, "features" | "version">): boolean =>
  roleOf(name) === "config" && features !== undefined && version !== undefined && features !== version;

/**
 * Lets data use the features of another major version, once all members have that. It is a step of its own and the last:
 * until then the former version can still open them.
 */
function commitVersion({ desired, staying, upgrades: hop }: PlanContext): Step<"commit">[] {
  const running = runningMembers(staying);
  const versions = new Set(running.map(([name, { version }]) => hop[name]?.to ?? version));
  const [version] = versions;
  const late = running.find(([name, { features }]) => isBehind(name, { features, version }));
  // A preview does not know the features if no config server answered last time. They are old until all are upgraded.
  const isKnown = running.some(([name, { features }]) => roleOf(name) === "config" && features !== undefined);
  const former = isKnown ? late?.[1].features : Object.values(hop)[0]?.from;
  if (versions.size !== 1 || former === undefined) return [];
  const words = `to the features of ${version}: there is no way back to ${former} after this`;
  return [
    {
      do: "commit",
      on: desired.members.filter((name) => !hasVolume(name)).slice(0, 1),
      argument: version,
      note: words,
    },
  ];
}

/** Whether a wanted member's marks are not those of a cluster that runs. */
const isUntidy = ({ guests }: PlanContext): boolean =>
  guests.some(([name, { hasHadData, left, held }]) => (hasVolume(name) && !hasHadData) || left || held !== undefined);

/** How many members may be away at a time, and why no more: a set of three has its majority without one of them. */
export const disruptionLimit = (members: string[]): { most: number; because: string } => ({
  most: new Set(members.filter((name) => roleOf(name) === "shard").map(groupOf)).size,
  because: "one of each shard may be away",
});
