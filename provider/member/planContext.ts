import { stepsToChangeIdleServers, parallelSteps, stepNoteForPendingChange, type Step } from "../planning/step";
import { noServerChanges, type PendingServerChanges, type DesiredClusterState } from "../planning/spec";
import {
  planMajorUpgrades,
  installSteps,
  addUpgradeNotesToRebuilds,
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
    ({ installed, unheld }, name) => (!installed || unheld === true) && !isAwaitingRebuild(context, name),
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
): Step<Action | "restart" | "resize" | "rebuild" | "install" | "mount" | "configure">[][] =>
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
