import type { PlanContext as BaseContext } from "../../member/planContext";
import {
  memberNamesFromStatuses,
  memberNamesWhere,
  statusesWhere,
  type Statuses as StatusesOf,
} from "../../member/status";
import {
  ownsTokens,
  isServing,
  ringStatesByMember,
  runningMembers,
  type HostStatus,
  type Status,
  type MemberRingState,
} from "./status";

/** The members, grouped by their state in the ring. The functions that build a plan take this as their input. */
export interface PlanContext extends BaseContext<Status> {
  /** The members on which the plan installs packages, mounts volumes and writes configuration files. */
  guests: StatusesOf<Status & HostStatus>;
  /** Each member's state in the ring, such as serving, new or lost. */
  ringStates: Map<string, MemberRingState>;
  /** The members that are up and in Cassandra's normal state. */
  serving: string[];
  /**
   * The members that must leave the ring before any other member joins or leaves. These are:
   * - Members that are already decommissioning.
   * - Joining members that must abandon their join, for example because they are being removed.
   */
  departing: string[];
  /** Members that own tokens but lost their data, and will stream it again. */
  lost: string[];
  /** Members that own tokens but are permanently gone. */
  dead: string[];
  /** Desired members that still have to join the ring, in the order in which they will join. */
  joining: string[];
  /** The members that an interrupted run left in the middle of a join. They are also listed in `joining`. */
  halfway: string[];
  /**
   * The state of the roles. `on` is the member on which to run the CQL that changes them. `copies` is the current
   * replication factor of the system keyspaces, which store them.
   */
  accounts: { on: string; copies: number };
}

/** Checks whether a ring consists of exactly these members, all up and normal. */
export const isRingHealthy = (ring: Record<string, string>, members: string[]): boolean =>
  Object.keys(ring).length === members.length && members.every((name) => ring[name] === "UN");

/** Builds the input for planning: groups the members by their state in the ring, such as serving, joining or lost. */
export function buildPlanContext(context: BaseContext<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const ringStates = ringStatesByMember(counted);
  const serving = memberNamesWhere(counted, isServing);
  const { lost, dead } = findMissingOwners(context, ringStates);
  const isJoinInProgress = (status: Status, name: string) => ringStates.get(name) === "new" && status.is !== "down";
  const joining = memberNamesWhere(staying, (_, name) => ["new", "left", "leaves"].includes(ringStates.get(name)!));
  const isBootstrapMember = (name: string) => serving.length === 0 && name === joining[0];
  const halfway = memberNamesWhere(counted, isJoinInProgress).filter((name) => !isBootstrapMember(name));
  // A join needs every token owner to be up, so joins in progress are abandoned while one of them is lost.
  const hasAllOwners = serving.length > 0 && lost.length + dead.length === 0;
  const canFinishJoin = (name: string) => desired.members.includes(name) && hasAllOwners;
  const resumableJoins = halfway.filter(canFinishJoin);
  const isPrepared = (name: string) =>
    [...desired.members, ...lost].includes(name) || ringStates.get(name) === "returns";
  return {
    ...context,
    ringStates,
    guests: counted.flatMap(([name, status]) =>
      "installed" in status && isPrepared(name) ? [[name, status] as const] : [],
    ) as StatusesOf<Status & HostStatus>,
    serving,
    departing: [
      ...memberNamesWhere(counted, (_, name) => ringStates.get(name) === "leaves"),
      ...halfway.filter((name) => !canFinishJoin(name)),
    ],
    lost,
    dead,
    joining: [...resumableJoins, ...joining.filter((name) => !resumableJoins.includes(name))],
    halfway: resumableJoins,
    accounts: {
      on: [...serving, ...joining][0]!,
      copies: Math.min(
        ...runningMembers(counted).map(([, status]) => (isServing(status) ? status.own : 3)),
        serving.length > 0 ? 3 : 1,
      ),
    },
  };
}

/**
 * Finds the members that own tokens but no longer have their data, and splits them into two groups:
 * - `lost` members will stream their data again.
 * - `dead` members will be removed from the ring.
 */
function findMissingOwners(
  { desired, counted, forgotten }: BaseContext<Status>,
  ringStates: Map<string, MemberRingState>,
): Pick<PlanContext, "lost" | "dead"> {
  const all = statusesWhere(counted, (_, name) => ringStates.get(name) === "lost");
  // A partly restored member may hold the only copy of some rows. So even if it is being removed, it streams the rest
  // of its data first, and then decommissions.
  const lost = memberNamesWhere(
    all,
    (status, name) => desired.members.includes(name) || status.is !== "down" || status.data,
  );
  return {
    lost,
    dead: [
      ...forgotten.filter((name) => ownsTokens(counted, name)),
      ...memberNamesFromStatuses(all).filter((name) => !lost.includes(name)),
    ],
  };
}

/** Returns the members whose join, replacement or removal would stream data. */
export const membersThatWillStream = ({ desired, serving, departing, lost, dead, joining }: PlanContext): string[] => [
  ...new Set([
    ...lost,
    ...joining,
    ...dead,
    ...departing,
    ...serving.filter((name) => !desired.members.includes(name)),
  ]),
];
