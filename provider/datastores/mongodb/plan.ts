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
interface PlanContext extends OutlookOf<Status> {
  sets: ReplicaSet[];
  /** Undefined until the config servers are running. */
  sharding?: Sharding;
  /** The members whose hosts this plan installs and configures. */
  guests: SightsOf<Prepared>;
}

/**
 * Returns the steps from the observed state to the desired cluster. It is a pure function. Members that have data start
 * first. Then the plan sets up the config servers, the shards and the routers, and finally removes unwanted members.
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
  // Only running members report a replica set's configuration and primary, so the rest is planned after they start.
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

/** Plans the forced recovery of one replica set. Every other set without a majority needs its own `recovery` value. */
function recoverFrom(chosen: string, context: PlanContext): Step<Action>[] {
  const { desired, observed, sets } = context;
  const isLast = sets.filter(hasLostMajority).length === 1;
  const then = isLast ? plan(desired, ledBy(chosen, observed)) : lookAgain(context);
  return [{ do: "recover", on: [chosen], note: "discards writes that only the other members had" }, ...then];
}

/** Treats each router as if it had a mounted, empty volume, so that the shared planning code needs no special case. */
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
 * Returns the stopped members of a draining shard that must start again, because the cluster still has their shard.
 * This happens when power is lost before all of the shard's data has moved.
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

/**
 * Starts members by role, because shards wait for the config servers and routers have nothing to serve without shards.
 */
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

/**
 * Returns the stopped routers if they can start right after the members with data. They cannot until the config servers
 * are known to have a majority.
 */
const routersAfter = (context: PlanContext): string[] =>
  context.staying.every(
    ([name, status]) => roleOf(name) !== "config" || serves(status) || (returns(status) && hadData(status)),
  )
    ? downRouters(context)
    : [];

/**
 * Pauses the balancer, then stops routers, shards and config servers in that order. As a result, no chunk is migrating
 * and no client is writing when the shards stop.
 */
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

/** Returns placeholders for the steps that may follow once the cluster has been observed again. */
function lookAgain(context: PlanContext): Step<Action>[] {
  const { staying, leaving, pending, upgrades: hop, sharding } = context;
  const isAny = (holds: (status: Status, name: string) => boolean) => namesWhere(staying, holds).length > 0;
  const needed = stillNeeded(context);
  // Until the config servers are running, it is unknown whether the cluster still has a given shard.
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

/** Returns the step that updates the administrator passwords. It runs on each primary, which replicates the change. */
const secureSets = ({ sets, counted }: PlanContext): Step<"secure">[] =>
  together(
    "secure",
    sets.flatMap(({ primary, sights: statuses }) =>
      primary && runningMembers(statuses).some(isUnsecured) ? [primary[0]] : [],
    ),
  ).map((step) => ({ ...step, ...noteFor("passwords", counted) }));

/**
 * Returns whether a config server's feature compatibility version differs from its server version. Shards are ignored,
 * because a new shard reports an older feature compatibility version until it is added to the cluster.
 */
const isBehind = (name: string, { features, version }: Pick<RunningStatus, "features" | "version">): boolean =>
  roleOf(name) === "config" && features !== undefined && version !== undefined && features !== version;

/**
 * Returns the step that raises the feature compatibility version once all members run the new major version. It is a
 * separate, final step, because until then the previous version can still open the data.
 */
function commitVersion({ desired, staying, upgrades: hop }: PlanContext): Step<"commit">[] {
  const running = runningMembers(staying);
  const versions = new Set(running.map(([name, { version }]) => hop[name]?.to ?? version));
  const [version] = versions;
  const late = running.find(([name, { features }]) => isBehind(name, { features, version }));
  // A preview lacks the feature compatibility version if no config server responded last time. Assume the old one,
  // because it is raised only after all members are upgraded.
  const isKnown = running.some(([name, { features }]) => roleOf(name) === "config" && features !== undefined);
  const former = isKnown ? late?.[1].features : Object.values(hop)[0]?.from;
  if (versions.size !== 1 || former === undefined) return [];
  const words = `raises the feature compatibility version to ${version}; a downgrade to ${former} is impossible afterwards`;
  return [
    {
      do: "commit",
      on: desired.members.filter((name) => !hasVolume(name)).slice(0, 1),
      argument: version,
      note: words,
    },
  ];
}

/** Returns whether any member has stale markers, which a `verify` step must update. */
const isUntidy = ({ guests }: PlanContext): boolean =>
  guests.some(([name, { hasHadData, left, held }]) => (hasVolume(name) && !hasHadData) || left || held !== undefined);

/** Returns how many members may be down at once, and why: a replica set of three keeps its majority without one. */
export const disruptionLimit = (members: string[]): { most: number; because: string } => ({
  most: new Set(members.filter((name) => roleOf(name) === "shard").map(groupOf)).size,
  because: "only one member of each shard may be down at a time",
});
