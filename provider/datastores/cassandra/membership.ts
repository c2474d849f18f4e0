import type { PlanContext as BaseContext } from "../../member/planContext";
import { namesOf, namesWhere, statusesWhere, type Statuses as StatusesOf } from "../../member/status";
import {
  ownsTokens,
  isServing,
  ringStatesOf,
  runningMembers,
  type CommonStatus,
  type Status,
  type RingState,
} from "./status";

/** The input of the planning phases. It is built after the safety checks have passed. */
export interface PlanContext extends BaseContext<Status> {
  /** Members whose guests this plan prepares. */
  guests: StatusesOf<Status & CommonStatus>;
  /** Each member's relation to the ring. */
  ringStates: Map<string, RingState>;
  /** Members that own their share of the data and respond. */
  serving: string[];
  /** Members that are decommissioning, and joining members whose join must be abandoned. */
  departing: string[];
  /** Members that own tokens but lost their data, and will stream it again. */
  lost: string[];
  /** Members that own tokens but are permanently gone. */
  dead: string[];
  /** Desired members that still have to join the ring, in the order in which they will join. */
  joining: string[];
  /** The members of `joining` that have already started to join. */
  halfway: string[];
  /** The member on which role changes are run, and the current replication factor of the system keyspaces. */
  accounts: { on: string; copies: number };
}

/** Checks whether a ring consists of exactly these members, all up and normal. */
export const isRingHealthy = (ring: Record<string, string>, members: string[]): boolean =>
  Object.keys(ring).length === members.length && members.every((name) => ring[name] === "UN");

/** Adds each member's relation to the ring to the common planning context. */
export function withRingStates(context: BaseContext<Status>): PlanContext {
  const { desired, staying, counted } = context;
  const ringStates = ringStatesOf(counted);
  const serving = namesWhere(counted, isServing);
  const { lost, dead } = findMissingOwners(context, ringStates);
  const isJoinInProgress = (status: Status, name: string) => ringStates.get(name) === "new" && status.is !== "down";
  const joining = namesWhere(staying, (_, name) => ["new", "left", "leaves"].includes(ringStates.get(name)!));
  const isBootstrapMember = (name: string) => serving.length === 0 && name === joining[0];
  const halfway = namesWhere(counted, isJoinInProgress).filter((name) => !isBootstrapMember(name));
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
    ) as StatusesOf<Status & CommonStatus>,
    serving,
    departing: [
      ...namesWhere(counted, (_, name) => ringStates.get(name) === "leaves"),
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
 * Returns the members that own tokens but lack their data: `lost` ones will stream it again, `dead` ones are removed.
 */
function findMissingOwners(
  { desired, counted, forgotten }: BaseContext<Status>,
  ringStates: Map<string, RingState>,
): Pick<PlanContext, "lost" | "dead"> {
  const all = statusesWhere(counted, (_, name) => ringStates.get(name) === "lost");
  // A removed member that is partly restored may hold unique rows. It streams the rest first, and then decommissions.
  const lost = namesWhere(all, (status, name) => desired.members.includes(name) || status.is !== "down" || status.data);
  return {
    lost,
    dead: [
      ...forgotten.filter((name) => ownsTokens(counted, name)),
      ...namesOf(all).filter((name) => !lost.includes(name)),
    ],
  };
}

/** Returns the members whose join, replacement or removal would stream data. */
export const findStreamingMembers = ({ desired, serving, departing, lost, dead, joining }: PlanContext): string[] => [
  ...new Set([
    ...lost,
    ...joining,
    ...dead,
    ...departing,
    ...serving.filter((name) => !desired.members.includes(name)),
  ]),
];
