import { memberNamesFromStatuses, memberNamesWhere } from "../../member/status";
import { groupMembersForPlanning } from "../../member/membership";
import {
  buildPlaceholderSteps,
  stepsToChangeIdleServers,
  sequentialSteps,
  parallelSteps,
  stepNoteForPendingChange,
  type Step,
} from "../../planning/step";
import { planShutdown } from "../../planning/shutdown";
import { noServerChanges, type DesiredClusterState } from "../../planning/spec";
import { defaultCaNames } from "../../security/authorities";
import { memberStatusModel } from "./model";
import { planRestarts, planDatabaseShutdown } from "./restarts";
import {
  clusterHosts,
  isDatabaseStoppedOnPurpose,
  databaseNodes,
  membersWithOutdatedRelease,
  checkSafetyRules,
  type PlanInput,
} from "./rules";
import {
  reachableMembers,
  describeMembers,
  holdsData,
  isDatabaseCreated,
  runningMembers,
  type Status,
  type RunningStatus,
} from "./status";

export type Action =
  /** Waits until a node has finished starting, and until any Vertica tool from an earlier run has exited. */
  | "wait"
  /** Downloads and verifies the package on a member while the database is still running. */
  | "fetch"
  | "install"
  | "mount"
  | "configure"
  | "clean"
  /** Runs Vertica's installer to make these members hosts of the cluster. */
  | "enrol"
  /** Creates the database, and records on the members' volumes that they hold its data. */
  | "bootstrap"
  /** Starts nodes that already have their data. If the step's `argument` is `all`, it starts the whole database. */
  | "start"
  /** Starts the database from its last good epoch, as approved by the `recovery` argument. */
  | "recover"
  /** Applies the licence and the configuration parameters. */
  | "tune"
  /** Adds a node to the database. If the node exists but has lost its data, it recovers the data from its buddies. */
  | "join"
  /** Rebalances the data so that these members hold their share. Then records on their volumes that they hold data. */
  | "rebalance"
  /** Sets the desired K-safety. */
  | "protect"
  /** Sets the database's certificate, authentication records and password. */
  | "secure"
  | "restart"
  | "resize"
  | "rebuild"
  /** Moves all rows from these members to the other members. */
  | "drain"
  | "leave"
  | "hold"
  | "verify";

/** Returns the steps that turn the observed cluster into a database on the desired members. It has no side effects. */
export function planClusterChanges(desired: DesiredClusterState, observed: Record<string, Status>): Step<Action>[] {
  const membership = {
    ...groupMembersForPlanning(desired, observed, memberStatusModel.afterServerReplaced),
    wanted: desired,
  };
  const { counted } = membership;
  // While a tool is running or a node is starting, the observed state is too unstable to plan from.
  const unsettled = memberNamesWhere(reachableMembers(counted), ({ is, busy }) => busy === true || is === "starting");
  if (unsettled.length > 0) return [...parallelSteps("wait", unsettled), ...placeholderSteps(membership)];
  if (desired.state === "stopped") {
    const isIn = ({ is }: Status) => is === "up";
    return planShutdown({
      members: desired.members,
      sights: counted,
      evidence: describeMembers(counted),
      isIn,
      inOrder: (all) => [all],
    });
  }
  const refusal = checkSafetyRules(membership);
  if (refusal) throw refusal;
  if (!isDatabaseCreated(counted)) return planCreation(membership);
  const [up] = runningMembers(counted);
  return up ? planChanges(membership, up) : planDatabaseStart(membership);
}

/**
 * Returns placeholder steps, so that the preview lists the actions that may follow once the database is running. The
 * placeholders name no members, because those are not known until then.
 */
function placeholderSteps(membership: PlanInput): Step<Action>[] {
  const { wanted: desired, staying, leaving, counted } = membership;
  const { pending = noServerChanges } = desired;
  const isRunning = (name: string) => runningMembers(staying).some(([other]) => other === name);
  return buildPlaceholderSteps({
    verify: true,
    bootstrap: !isDatabaseCreated(counted),
    hold:
      desired.state === "stopped" ||
      (!isDatabaseStoppedOnPurpose(counted) && membersWithOutdatedRelease(membership).length > 0),
    clean: reachableMembers(staying).some(([, { left }]) => left),
    restart: runningMembers(staying).some(([, { current, settings }]) => !current || settings !== undefined),
    resize: Object.keys(pending.resize).some(isRunning),
    rebuild: Object.keys(pending.rebuild).some(isRunning),
    leave: leaving.length > 0,
  });
}

/**
 * Plans the steps that prepare the hosts, in this order:
 * 1. Rebuild or resize the servers of members that are down, if such a change is pending.
 * 2. Set up packages, volumes and configuration files. Members that are being removed are set up too, because Vertica's
 * installer needs all hosts.
 *
 * `upgraded` lists the members that get a different Vertica release. `toClean` lists the members whose old data is
 * moved aside.
 */
function planHostPreparation(membership: PlanInput, upgraded: string[], toClean: string[]): Step<Action>[] {
  const { wanted: desired, counted, idle: down } = membership;
  const { pending = noServerChanges } = desired;
  const hosts = clusterHosts(membership.counted);
  const reachable = reachableMembers(counted).filter(
    ([name, status]) => desired.members.includes(name) || hosts.includes(name) || holdsData(status),
  );
  const toInstall = memberNamesWhere(
    reachable,
    ({ installed, unheld }, name) => !installed || !!unheld || upgraded.includes(name),
  );
  const isEnrolled = ({ enrolled, hosts: known = [] }: (typeof reachable)[number][1], name: string) =>
    enrolled && known.includes(name) && ![...upgraded, ...toClean].includes(name);
  return [
    ...stepsToChangeIdleServers("rebuild", down.toRebuild, pending.rebuild),
    ...stepsToChangeIdleServers("resize", down.toResize, pending.resize),
    ...parallelSteps("install", toInstall).map((step) => ({
      ...step,
      ...(upgraded.length > 0 && { note: desired.version }),
    })),
    ...parallelSteps(
      "mount",
      memberNamesWhere(reachable, ({ mounted }) => !mounted),
    ).map((step) => ({ ...step, ...stepNoteForPendingChange("volume", counted) })),
    ...parallelSteps(
      "configure",
      memberNamesWhere(reachable, ({ configured }) => !configured),
    ),
    ...parallelSteps("clean", toClean),
    ...parallelSteps(
      "enrol",
      memberNamesWhere(reachable, (status, name) => !isEnrolled(status, name)),
    ),
  ];
}

/**
 * Returns the members that were removed from the cluster earlier and are now being added back with their old volumes.
 */
const returningMembers = ({ staying }: PlanInput): string[] =>
  memberNamesWhere(reachableMembers(staying), ({ left }) => left);

/**
 * Plans the creation of the database. A partial database from an interrupted run is moved aside, which is safe because
 * no client could have logged in to it.
 */
function planCreation(membership: PlanInput): Step<Action>[] {
  const { members } = membership.wanted;
  const hosts = clusterHosts(membership.counted);
  return [
    ...planHostPreparation(membership, membersWithOutdatedRelease(membership), returningMembers(membership)),
    { do: "bootstrap", on: members },
    { do: "secure", on: members.slice(0, 1) },
    ...sequentialSteps(
      "leave",
      memberNamesFromStatuses(membership.leaving).filter((name) => hosts.includes(name)),
    ),
    { do: "verify", on: members },
  ];
}

/**
 * Plans the start of a database that is down. All nodes that have data start together. Other changes are planned once
 * the database is running.
 */
function planDatabaseStart(membership: PlanInput): Step<Action>[] {
  const { wanted: desired, counted } = membership;
  const nodes = databaseNodes(counted);
  const on = memberNamesWhere(counted, (status, name) => nodes.includes(name) && holdsData(status));
  const outdated = membersWithOutdatedRelease(membership);
  const start: Step<Action> =
    desired.recovery && !isDatabaseStoppedOnPurpose(counted)
      ? { do: "recover", on, note: "only if a normal start fails; discards commits after the last good epoch" }
      : { do: "start", on, argument: "all" };
  // An upgrade needs a clean shutdown first. Skip host preparation here, because it would install the new release.
  if (outdated.length > 0 && !isDatabaseStoppedOnPurpose(counted)) return [start, ...placeholderSteps(membership)];
  return [
    ...planHostPreparation(membership, outdated, returningMembers(membership)),
    start,
    ...placeholderSteps(membership),
  ];
}

/**
 * Plans the changes to a running database. Nodes that are down are started first, because Vertica adds and removes
 * nodes only while all nodes are up.
 */
function planChanges(membership: PlanInput, [runningMember, view]: [string, RunningStatus]): Step<Action>[] {
  const { wanted: desired, staying, counted } = membership;
  const nodes = Object.keys(view.nodes);
  const joining = desired.members.filter((name) => !nodes.includes(name));
  const partlyRemoved = joining.filter((name) => view.listed?.includes(name));
  if (partlyRemoved.length > 0)
    return [
      ...sequentialSteps("leave", partlyRemoved).map((step) => ({ ...step, note: "rejoins afterwards" })),
      ...buildPlaceholderSteps({ clean: true, verify: true }),
    ];

  const toClean = memberNamesWhere(
    reachableMembers(staying),
    (status, name) => joining.includes(name) && (status.hasHadData || holdsData(status)),
  );
  const lost = memberNamesWhere(counted, (status, name) => nodes.includes(name) && !holdsData(status));
  const kSafety = view.kSafety?.is ?? (nodes.length < 3 ? 0 : 1);
  // New nodes immediately need a certificate that covers their addresses. Nodes that are being removed must stay in the
  // certificate for as long as they serve clients.
  const isAnyNew = joining.length + lost.length > 0;
  const isAnyLeaving = nodes.some((name) => !desired.members.includes(name));
  const secure = parallelSteps("secure", desired.members.slice(0, 1)).map((step) => ({
    ...step,
    ...stepNoteForPendingChange("passwords", counted),
  }));
  const steps = [
    ...planPreparationAndStart(membership, nodes, toClean),
    ...sequentialSteps("join", lost).map((step) => ({ ...step, note: "recovers all rows from its buddies" })),
    ...planGrowth(membership, [runningMember, view], { joining, lost }),
    ...secure.filter(() => isAnyNew || (!isAnyLeaving && needsSecureStep(membership))),
    ...planRestarts(membership, [...nodes, ...joining], kSafety),
    ...planShrink(membership, [runningMember, view]),
    ...secure.filter(() => !isAnyNew && isAnyLeaving),
  ];
  const hasStaleMarker = reachableMembers(staying).some(([, { held }]) => held);
  return steps.length > 0 || hasStaleMarker ? [...steps, { do: "verify", on: desired.members }] : [];
}

const needsSecureStep = ({ wanted: desired, staying }: PlanInput): boolean =>
  runningMembers(staying).some(
    ([, { secured, authorities = defaultCaNames }]) =>
      !secured || authorities.join() !== (desired.authorities ?? defaultCaNames).join(),
  );

/** Plans host preparation and the start of nodes that are down. A new release is installed on all nodes at once. */
function planPreparationAndStart(membership: PlanInput, nodes: string[], toClean: string[]): Step<Action>[] {
  const { wanted: desired, counted } = membership;
  const down = memberNamesWhere(
    counted,
    (status, name) => nodes.includes(name) && status.is === "down" && holdsData(status),
  );
  const outdated = membersWithOutdatedRelease(membership);
  if (!outdated.some((name) => nodes.includes(name)))
    return [...planHostPreparation(membership, outdated, toClean), ...parallelSteps("start", down)];
  return [
    ...parallelSteps("start", down),
    ...parallelSteps("fetch", outdated),
    ...planDatabaseShutdown(nodes, `all nodes have ${desired.version}`),
    ...planHostPreparation(membership, outdated, toClean),
    { do: "start", on: nodes, argument: "all" },
  ];
}

/** Plans the addition of new nodes and a rebalance. The licence is applied first, because it limits the node count. */
function planGrowth(
  { staying, counted }: PlanInput,
  [runningMember, view]: [string, RunningStatus],
  { joining, lost }: Record<"joining" | "lost", string[]>,
): Step<Action>[] {
  const on = [runningMember];
  const isAnyNew = joining.length + lost.length > 0;
  const toRebalance = memberNamesWhere(
    reachableMembers(staying),
    ({ hasHadData }, name) => !hasHadData || joining.includes(name) || view.ephemeral.includes(name),
  );
  const needsTuneStep = runningMembers(staying).some(([, { tuned }]) => !tuned);
  const tune: Step<Action> = { do: "tune", on, ...stepNoteForPendingChange("settings", counted) };
  return [
    needsTuneStep && tune,
    ...sequentialSteps("join", joining),
    isAnyNew && { do: "tune" as const, on },
    ...parallelSteps("rebalance", toRebalance),
  ].filter((step) => step !== false);
}

/**
 * Plans the removal of members: their rows move to the other nodes, and then their nodes are dropped. It also plans any
 * change of `kSafety`: a decrease comes before the removal, and an increase after it.
 */
function planShrink(membership: PlanInput, [runningMember, view]: [string, RunningStatus]): Step<Action>[] {
  const { wanted: desired, leaving } = membership;
  const hosts = clusterHosts(membership.counted);
  const leavers = memberNamesFromStatuses(leaving).filter((name) => name in view.nodes || hosts.includes(name));
  const { is = 0, wanted: to = is } = view.kSafety ?? {};
  const protect = (isNeeded: boolean, on: string): Step<Action>[] =>
    isNeeded ? [{ do: "protect", on: [on], note: `K-safety from ${is} to ${to}` }] : [];
  return [
    ...protect(to < is, runningMember),
    ...parallelSteps(
      "drain",
      leavers.filter((name) => name in view.nodes),
    ).map((step) => ({ ...step, note: "moves rows to the remaining members" })),
    ...sequentialSteps("leave", leavers),
    ...protect(to > is, desired.members[0]!),
  ];
}

/** Returns the maximum number of members that may be unavailable at once, and the reason for that limit. */
export const maxUnavailableMembers = (): { most: number; because: string } => ({
  most: 1,
  because: "the database stops if a node and its buddy are both down",
});
