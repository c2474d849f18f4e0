import { stepsToChangeIdleServers, parallelSteps, stepNoteForPendingChange, type Step } from "../planning/step";
import { noServerChanges, type PendingServerChanges, type DesiredClusterState } from "../planning/spec";
import {
  planMajorUpgrades,
  installSteps,
  addUpgradeNotesToRebuilds,
  describeUpgrade,
  type MajorUpgrade,
  type UpgradePaths,
} from "../planning/versions";
import { planConfigureSteps, defaultCaNames } from "../security/authorities";
import { memberNamesWhere, type MemberStatus, type CommonHostStatus, type Statuses } from "./status";
import type { Membership } from "./membership";

/** The input that every phase of planning receives: the desired state, the observed state and the pending changes. */
export interface PlanContext<Status> extends Membership<Status> {
  desired: DesiredClusterState;
  observed: Record<string, Status>;
  /** The pending major version upgrades, by member. */
  upgrades: Record<string, MajorUpgrade>;
  /** The pending resizes and rebuilds. The note of each rebuild mentions any major version upgrade that it causes. */
  pending: PendingServerChanges;
}

/** Builds the input for planning, including any pending major upgrades. Throws `Refused` for an unsupported upgrade. */
export function planContextOf<Status extends MemberStatus>(
  desired: DesiredClusterState,
  observed: Record<string, Status>,
  membership: Membership<Status>,
  upgradePaths: UpgradePaths,
): PlanContext<Status> {
  const { members, version, pending = noServerChanges } = desired;
  const upgrades = planMajorUpgrades(version, reachableMembers(members, observed), pending, upgradePaths);
  return { ...membership, desired, observed, upgrades, pending: addUpgradeNotesToRebuilds(pending, upgrades) };
}

/** Returns the members whose host status is known. */
const reachableMembers = (members: string[], observed: Record<string, MemberStatus>): Statuses<CommonHostStatus> =>
  members.flatMap((name): Statuses<CommonHostStatus> => {
    const status = observed[name];
    return status && "installed" in status ? [[name, status]] : [];
  });

/**
 * Checks whether a member's server will be rebuilt late in the plan, during the rolling restart. Its packages must not
 * be installed before then, because the rebuild erases them.
 *
 * Returns false for a member that is down, because the plan rebuilds such members first.
 */
export const isAwaitingRebuild = (
  { pending, idle: down }: Pick<PlanContext<unknown>, "pending" | "idle">,
  name: string,
): boolean => name in pending.rebuild && !down.toRebuild.includes(name);

/**
 * Checks whether the rolling restart must include a running member for a change other than its settings: a resize, a
 * rebuild or a major upgrade.
 */
export const hasPendingServerChange = (
  { pending, upgrades }: Pick<PlanContext<unknown>, "pending" | "upgrades">,
  name: string,
): boolean => name in pending.resize || name in pending.rebuild || name in upgrades;

/** Checks whether a running member will be stopped to get the packages of a new major version, on the same image. */
export const isAwaitingInPlaceUpgrade = (
  { pending, upgrades, observed }: Pick<PlanContext<MemberStatus>, "pending" | "upgrades" | "observed">,
  name: string,
): boolean => name in upgrades && !(name in pending.rebuild) && observed[name]?.is !== "down";

/** The datastore-specific input of `planHostPreparation`. */
interface HostPreparation<Status> {
  /** The members whose hosts must be prepared. */
  guests: Statuses<CommonHostStatus>;
  /** Members whose packages are installed one member at a time, because the installation may restart the database. */
  inTurn?: string[];
  /** Checks whether a member is running, or would start after a reboot. */
  mayRun(status: Status): boolean;
  /** Describes the members' statuses for a refusal. */
  evidence(statuses: Statuses<Status>): string;
}

/**
 * Returns the steps that prepare the members' hosts, in this order:
 * 1. Rebuild or resize the servers of members that are down.
 * 2. Install packages, mount volumes and write configuration files where needed.
 */
export function planHostPreparation<Status extends MemberStatus>(
  context: PlanContext<Status>,
  { guests, inTurn = [], mayRun, evidence }: HostPreparation<Status>,
): Step<"rebuild" | "resize" | "install" | "mount" | "configure">[] {
  const { desired, counted, upgrades, pending, idle: down } = context;
  const toInstall = memberNamesWhere(
    guests,
    ({ installed, unheld, version }, name) =>
      (!installed || unheld === true || (version ?? desired.version) !== (desired.version ?? version)) &&
      !isAwaitingRebuild(context, name) &&
      !isAwaitingInPlaceUpgrade(context, name),
  );
  const unmounted = memberNamesWhere(guests, ({ mounted }) => !mounted);
  return [
    ...stepsToChangeIdleServers("rebuild", down.toRebuild, pending.rebuild),
    ...stepsToChangeIdleServers("resize", down.toResize, pending.resize),
    ...installSteps(
      toInstall.filter((name) => !inTurn.includes(name)),
      upgrades,
    ),
    ...toInstall.filter((name) => inTurn.includes(name)).flatMap((name) => installSteps([name], upgrades)),
    ...parallelSteps("mount", unmounted).map((step) => ({ ...step, ...stepNoteForPendingChange("volume", counted) })),
    ...planConfigureSteps(
      desired.authorities ?? defaultCaNames,
      counted.filter(([name, status]) => desired.members.includes(name) || mayRun(status)),
      (predicate) => memberNamesWhere(guests, predicate),
      { settings: stepNoteForPendingChange("settings", counted).note, evidence: evidence(counted) },
    ),
  ];
}

/** The actions of a rolling update that all datastores share. */
export type RestartAction = "restart" | "resize" | "rebuild" | "install" | "mount" | "configure";

/**
 * Returns one list of restart steps for each of the given members.
 * - Normally the list is a single restart step.
 * - A pending resize replaces the restart, because it reboots the server.
 * - A pending rebuild erases the root disk, so the host is set up again and `rejoinSteps` bring the member back.
 */
export const planRestartStepsPerMember = <Action extends string>(
  on: string[],
  { upgrades, pending: { resize, rebuild } }: Pick<PlanContext<unknown>, "upgrades" | "pending">,
  rejoinSteps: (name: string) => Step<Action>[],
): Step<Action | RestartAction>[][] =>
  on.map((name) => {
    if (rebuild[name] !== undefined)
      return [
        { do: "rebuild", on: [name], note: rebuild[name] },
        ...stepsToChangeIdleServers("resize", name in resize ? [name] : [], resize),
        ...installSteps([name], upgrades),
        { do: "mount", on: [name] },
        { do: "configure", on: [name] },
        ...rejoinSteps(name),
      ];
    return [
      resize[name] === undefined ? { do: "restart", on: [name] } : { do: "resize", on: [name], note: resize[name] },
    ];
  });

/**
 * Like `planRestartStepsPerMember`, for a datastore that can get a new major version on the same image. Such an upgrade
 * stops the member, replaces its packages, and ends with `rejoinSteps`. A pending resize follows it.
 */
export const planUpdateStepsPerMember = <Action extends string>(
  on: string[],
  context: Pick<PlanContext<unknown>, "upgrades" | "pending">,
  rejoinSteps: (name: string) => Step<Action>[],
): Step<Action | RestartAction | "shutdown">[][] =>
  on.map((name) => {
    const { upgrades, pending } = context;
    const restart = planRestartStepsPerMember([name], context, rejoinSteps).flat();
    if (!(name in upgrades) || name in pending.rebuild) return restart;
    return [
      { do: "shutdown", on: [name], note: describeUpgrade(upgrades[name]) },
      ...installSteps([name], upgrades),
      { do: "configure", on: [name] },
      ...rejoinSteps(name),
      ...restart.filter((step) => step.do === "resize"),
    ];
  });
