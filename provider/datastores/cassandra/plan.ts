import {
  hasPendingServerChange,
  isAwaitingInPlaceUpgrade,
  planContextOf,
  planHostPreparation,
  planUpdateStepsPerMember,
} from "../../member/planContext";
import { memberNamesWhere } from "../../member/status";
import { groupMembersForPlanning } from "../../member/membership";
import {
  batchRollingUpdateSteps,
  buildPlaceholderSteps,
  sequentialSteps,
  stepsToRestartUnresponsive,
  parallelSteps,
  stepNoteForPendingChange,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import type { DesiredClusterState } from "../../planning/spec";
import { defaultCaNames } from "../../security/authorities";
import { withDowntimeWarning } from "./downtime";
import { upgradePaths } from "./upgradePaths";
import { memberStatusModel } from "./model";
import { checkNoCrossVersionStreaming, checkSafetyRules } from "./rules";
import { authReplicationFactor, selectSeeds, planAuthReplicationChange } from "./seeds";
import {
  describeMembers,
  nodetoolStatusCodesFor,
  isServing,
  runningMembers,
  type HostStatus,
  type Status,
  type Statuses,
  type RunningStatus,
} from "./status";
import { type PlanContext, isRingHealthy, buildPlanContext, membersThatWillStream } from "./membership";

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
  /** Downloads the packages of a new major version, and then stops the member so that they can be installed. */
  | "shutdown"
  | "leave"
  | "hold"
  | "upgrade"
  | "verify";

/**
 * Returns the steps that turn the observed ring into a ring of the desired members. It has no side effects.
 *
 * Stopped members that have their data are started first. Then token ranges move for one member at a time:
 * 1. Joins and decommissions that are in progress finish.
 * 2. Members that lost their data stream it again.
 * 3. New members join.
 * 4. Members that are being removed decommission.
 */
export function planClusterChanges(desired: DesiredClusterState, observed: Record<string, Status>): Step<Action>[] {
  return withDowntimeWarning(
    planSteps(desired, observed),
    Object.entries(observed),
    optionsOf(desired).gcGraceExemptions,
  );
}

/** Returns the options that planning depends on. They are undefined while they are unknown in a preview. */
const optionsOf = ({ options }: DesiredClusterState): { racks?: string[]; gcGraceExemptions?: string[] } =>
  options ?? {};

function planSteps(desired: DesiredClusterState, observed: Record<string, Status>): Step<Action>[] {
  const membership = groupMembersForPlanning(desired, observed, memberStatusModel.afterServerReplaced);
  const { counted } = membership;
  if (desired.state === "stopped") return planStop(desired.members, counted);
  const { racks } = optionsOf(desired);
  const refusal = checkSafetyRules({ ...membership, replaced: desired.replace ?? [], racks });
  if (refusal) throw refusal;

  const context = buildPlanContext(planContextOf(desired, observed, membership, upgradePaths));
  const { guests, serving, ringStates } = context;
  // Installing a package can restart its server, so serving members are prepared one at a time.
  const preparation = planHostPreparation(context, {
    guests,
    inTurn: serving,
    mayRun: ({ is }) => is !== "down",
    evidence: describeMembers,
  });
  const returning = [...ringStates].filter(([, ringState]) => ringState === "returns").map(([name]) => name);
  const silent = memberNamesWhere(membership.staying, ({ is }) => is === "silent");
  // Only running members can report the state of the ring, so the rest is planned after these have started.
  if (returning.length > 0 || silent.length > 0)
    return [
      ...preparation,
      ...planStarts(returning, context),
      ...stepsToRestartUnresponsive(silent),
      ...announceRest(context),
    ];
  const refused = checkNoCrossVersionStreaming(context, membersThatWillStream(context));
  if (refused) throw refused;

  const steps = [
    ...preparation,
    ...finishInterruptedMoves(context),
    ...planDataReset(context),
    ...planBootstrap(context),
    ...planLostMemberRecovery(context),
    ...planPasswordUpdate(context),
    ...planJoins(context),
    ...planCleanups(context),
    ...planRestarts(context),
    ...planDecommissions(context),
  ];
  return steps.length > 0 || needsVerify(context) ? [...steps, { do: "verify", on: desired.members }] : [];
}

const planStop = (members: string[], counted: Statuses): Step<"hold">[] =>
  planShutdown({
    members,
    sights: counted,
    evidence: describeMembers(counted),
    isIn: (status) => status.is === "up" && isRingHealthy(status.ring, members),
    inOrder: (running) => [running],
  });

/**
 * Plans the start of stopped members that still have their data. If no member is serving yet, the seeds start first.
 */
function planStarts(returning: string[], { desired, serving }: PlanContext): Step<"start">[] {
  if (serving.length > 0) return parallelSteps("start", returning);
  // Members that are being removed start later, once a serving member can tell whether they are still in the ring.
  // They start now only if there is no other member to start.
  const staying = returning.filter((name) => desired.members.includes(name));
  const seeds = selectSeeds(desired.members).filter((name) => staying.includes(name));
  const others = staying.length > 0 ? staying.filter((name) => !seeds.includes(name)) : returning;
  return [...parallelSteps("start", seeds), ...parallelSteps("start", others)];
}

/**
 * Returns placeholder steps, so that the preview lists the actions that may follow once the ring is running. The
 * placeholders name no members, because those are not known until then.
 */
function announceRest(context: PlanContext): Step<Action>[] {
  const { staying, leaving, pending } = context;
  const isAny = (predicate: (status: Status, name: string) => boolean) =>
    memberNamesWhere(staying, predicate).length > 0;
  return buildPlaceholderSteps({
    verify: true,
    clean: isAny((status) => "left" in status && status.left),
    restart: isAny((status) => status.is === "up" && !status.current),
    resize: isAny(({ is }, name) => is !== "down" && name in pending.resize),
    rebuild: isAny(({ is }, name) => is !== "down" && name in pending.rebuild),
    shutdown: isAny((_, name) => isAwaitingInPlaceUpgrade(context, name)),
    leave: leaving.some(([, status]) => status.is !== "down" || (status.data && !status.left)),
  });
}

/**
 * Plans the completion of joins and decommissions that an interrupted run began. They come before any new ones, because
 * only one member may join or leave at a time.
 */
const finishInterruptedMoves = ({ departing, halfway, desired }: PlanContext): Step<"leave" | "join">[] => [
  ...sequentialSteps("leave", departing).map((step) => ({
    ...step,
    ...(desired.members.includes(step.on[0]!) && { note: "will rejoin as a new member" }),
  })),
  ...sequentialSteps("join", halfway),
];

/**
 * Plans a `clean` step for members that left the ring and are being added again. The step moves their old data aside,
 * so that they join as new members.
 */
function planDataReset({ staying, joining, departing, ringStates }: PlanContext): Step<"clean">[] {
  const gone = joining.filter((name) => departing.includes(name) || ringStates.get(name) === "left");
  const unmarked = memberNamesWhere(
    staying,
    (status, name) => gone.includes(name) && status.is === "down" && !status.left,
  );
  return [
    ...parallelSteps(
      "clean",
      gone.filter((name) => !unmarked.includes(name)),
    ),
    ...parallelSteps("clean", unmarked).map((step) => ({
      ...step,
      note: "no longer in the ring; its old data is moved aside",
    })),
  ];
}

/**
 * Plans the creation of a one-member ring, if no ring exists yet. A `secure` step follows at once to replace
 * Cassandra's default superuser, whose password is public.
 */
const planBootstrap = ({ serving, joining }: PlanContext): Step<"bootstrap" | "secure">[] =>
  serving.length > 0
    ? []
    : [...parallelSteps("bootstrap", joining.slice(0, 1)), { do: "secure", on: joining.slice(0, 1), argument: "1" }];

/**
 * Plans the restore of members that lost their data, and the removal of permanently dead members from the ring.
 *
 * Their token ranges are repaired first. Without the repair, data could be streamed from a replica that missed a
 * write, and that write could be lost.
 */
function planLostMemberRecovery({ lost, dead, serving, observed }: PlanContext): Step<"repair" | "remove" | "join">[] {
  // A lost member that is running is already streaming, so the repair has already been done for it.
  const down = [...dead, ...lost.filter((name) => observed[name]!.is === "down")];
  return [
    ...(serving.length > 1 ? down : []).map((name) => ({
      do: "repair" as const,
      on: serving.slice(0, 1),
      argument: name,
      note: `the token ranges of ${name}`,
    })),
    ...dead.map((name) => ({
      do: "remove" as const,
      on: serving.slice(0, 1),
      argument: name,
      note: `${name} is permanently gone`,
    })),
    ...sequentialSteps("join", lost).map((step) => ({
      ...step,
      argument: "lost",
      note: "streams all its data from the other members",
    })),
  ];
}

/**
 * Plans a password update if the `password` argument or the signing CA has changed. The CA matters because this package
 * derives its own password from it. The step runs on one member, because the whole ring shares its roles.
 */
function planPasswordUpdate({ desired, counted, accounts }: PlanContext): Step<"secure">[] {
  const [signingCa] = desired.authorities ?? defaultCaNames;
  const needsUpdate = (status: RunningStatus) =>
    isServing(status) && (!status.secured || (status.authorities?.[0] ?? signingCa) !== signingCa);
  const on = memberNamesWhere(runningMembers(counted), needsUpdate).slice(0, 1);
  return parallelSteps("secure", on).map((step) => ({
    ...step,
    argument: String(accounts.copies),
    ...stepNoteForPendingChange("passwords", counted),
  }));
}

/**
 * Plans the joins of new members, one at a time, because concurrent joins would take token ranges from each other.
 *
 * The replication factor of `system_auth` is raised right after each join, up to three. Until it is raised, losing one
 * member could lose roles.
 */
function planJoins({ desired, serving, lost, joining, halfway, accounts }: PlanContext): Step<"join" | "secure">[] {
  const newMembers = serving.length > 0 ? joining.slice(halfway.length) : joining.slice(1);
  const existingCount =
    desired.members.filter((name) => [...serving, ...lost, ...joining].includes(name)).length - newMembers.length;
  const factorFor = (count: number) => Math.max(accounts.copies, authReplicationFactor(count));
  return [
    ...planAuthReplicationChange(accounts.copies, factorFor(existingCount), accounts.on),
    ...newMembers.flatMap((name, index) => [
      ...parallelSteps("join", [name]),
      ...planAuthReplicationChange(factorFor(existingCount + index), factorFor(existingCount + index + 1), accounts.on),
    ]),
  ];
}

/** Runs `nodetool cleanup` after joins. It runs on one member at a time, because it rewrites all of a member's data. */
function planCleanups({ staying, serving, joining }: PlanContext): Step<"tidy">[] {
  const last = serving.length + joining.length > 1 ? joining.at(-1) : undefined;
  const hasSurplus = (status: Status) => "surplus" in status && status.surplus === true;
  return sequentialSteps(
    "tidy",
    memberNamesWhere(staying, (status, name) => hasSurplus(status) || (last !== undefined && name !== last)),
  );
}

/** Restarts, resizes or rebuilds the serving members that need it, one at a time and in rack order. */
function planRestarts(context: PlanContext): Step<Action>[] {
  const waiting = runningMembers(context.staying)
    .filter(([name, status]) => isServing(status) && (!status.current || hasPendingServerChange(context, name)))
    .sort(([, a], [, b]) => a.rack.localeCompare(b.rack))
    .map(([name]) => name);
  const startSteps = (name: string): Step<Action>[] => [{ do: "start", on: [name] }];
  const rounds = batchRollingUpdateSteps(
    planUpdateStepsPerMember(waiting, context, startSteps).map((round) => [round]),
    1,
    [],
  );
  return [...rounds, ...planSstableUpgrades(context)];
}

/** Rewrites each member's SSTables in the format of a new major version, after all members run that version. */
function planSstableUpgrades({ upgrades, desired, staying }: PlanContext): Step<"upgrade">[] {
  const [change] = Object.values(upgrades);
  // A new server has no version installed yet. It gets the one that last opened the data on its volume.
  const installedVersion = ({ version, writtenBy }: HostStatus) => version ?? writtenBy;
  const hasOldSstables = (status: Status) =>
    "files" in status && status.files !== undefined && status.files !== installedVersion(status);
  const on = change ? desired.members : memberNamesWhere(staying, hasOldSstables);
  const versionOf = (name: string) => change?.to ?? installedVersion(new Map(staying).get(name) as HostStatus);
  return sequentialSteps("upgrade", on).map((step) => ({
    ...step,
    note: `rewrites SSTables for ${versionOf(step.on[0]!)}`,
  }));
}

/**
 * Plans the decommission of the members that are being removed, one at a time. The replication factor of the system
 * keyspaces is lowered first where necessary, because Cassandra refuses to leave fewer members than replicas.
 */
function planDecommissions({ desired, leaving, serving, lost, accounts }: PlanContext): Step<"leave" | "secure">[] {
  const leavers = memberNamesWhere(leaving, (_, name) => [...serving, ...lost].includes(name));
  const factor = Math.max(accounts.copies, authReplicationFactor(desired.members.length));
  const factorWithout = (left: number) =>
    Math.min(factor, authReplicationFactor(desired.members.length + leavers.length - left));
  return [
    ...leavers.flatMap((name, index) => [
      ...planAuthReplicationChange(index === 0 ? factor : factorWithout(index), factorWithout(index + 1), accounts.on),
      ...parallelSteps("leave", [name]),
    ]),
    ...planAuthReplicationChange(
      leavers.length === 0 ? factor : factorWithout(leavers.length),
      authReplicationFactor(desired.members.length),
      accounts.on,
    ),
  ];
}

/**
 * Checks whether a `verify` step is needed even if the plan has no other steps. It is needed in two cases:
 * - A member's volume records that the member has not joined yet, has left the ring, or is being kept stopped.
 * - One serving member does not see another as up and normal.
 */
const needsVerify = ({ guests, counted, serving }: PlanContext): boolean =>
  guests.some(([, { hasHadData, left, held }]) => !hasHadData || left || held === true) ||
  serving.some((name) => nodetoolStatusCodesFor(counted, name).some((letters) => letters !== "UN"));

/** Returns how many members may be down at once, and the reason for that limit. */
export const maxUnavailableMembers = (): { most: number; because: string } => ({
  most: 1,
  because: "a row usually has three replicas, and loses its quorum if two are down",
});
