import type { Authority } from "../document/inputs";
import type { Guest } from "../guest/guest";
import { memberNamesOf, type PendingServerChanges, type Member, type ClusterSpec } from "../planning/spec";

/** The progress of a run's rollout. It outlives a call of `reconcile`, which is repeated after a dropped connection. */
export interface RolloutProgress {
  /** The members that a canary defers to the next run. Decided once per run, before anything changes. */
  deferred?: string[];
  /** Whether the run has taken a member out of service, so that `pauseSeconds` applies before the next one. */
  hasBegun?: boolean;
}

/** The context of a reconciliation: the desired cluster, its credentials, and access to each member's guest. */
export interface RunContext<Options = unknown> {
  spec: ClusterSpec<Options>;
  /** Members that are no longer desired, but whose removal is not yet confirmed. */
  leaving: Member[];
  /** The administrator's or the clients' passwords: the current one, then the former ones that are still valid. */
  passwords: [present: string, ...former: string[]];
  authority: Authority;
  /** Whether members are observed only for a report. If so, observation waits for nothing and starts nothing. */
  passive?: boolean;
  rollout?: RolloutProgress;
  guest(name: string): Promise<Guest>;
  /** Asks the cloud which servers still need a resize or a rebuild. */
  pendingServerChanges?(): Promise<PendingServerChanges>;
  /** Resizes a member's server to its desired flavor. The server reboots, so call `guest` again afterwards. */
  resize?(member: Member): Promise<void>;
  /** Rebuilds a member's server from its desired image and keeps its data volume. Call `guest` again afterwards. */
  rebuild?(member: Member): Promise<void>;
}

/** Returns the names of all members, including the leaving ones. */
export const allMemberNames = ({ spec, leaving }: Pick<RunContext, "spec" | "leaving">): string[] =>
  memberNamesOf({ members: [...spec.members, ...leaving] });

/** Returns the guests of all members except the named one. */
export const otherGuests = (cluster: RunContext, name: string): Promise<Guest>[] =>
  allMemberNames(cluster)
    .filter((other) => other !== name)
    .map(cluster.guest);

/** Wraps an operation on several members as an action handler that runs it once per step, not once per member. */
export const oncePerStep =
  <Options, PlannedStep extends { on: string[] }>(
    operation: (cluster: RunContext<Options>, members: Member[], step: PlannedStep) => Promise<void>,
  ) =>
  async (cluster: RunContext<Options>, { name }: Member, step: PlannedStep): Promise<void> => {
    const members = [...cluster.spec.members, ...cluster.leaving].filter((each) => step.on.includes(each.name));
    if (name === step.on[0]) await operation(cluster, members, step);
  };
