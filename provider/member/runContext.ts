import type { Authority } from "../document/inputs";
import type { Guest } from "../guest/guest";
import { names, type PendingServerChanges, type Member, type ClusterSpec } from "../planning/spec";

/** The progress of a run's rollout. It outlives a call of `reconcile`, which is repeated after a dropped connection. */
export interface RolloutProgress {
  /** The members that a canary defers to the next run. Decided once per run, before anything changes. */
  deferred?: string[];
  /** Whether the run has taken a member out of service, so that `pauseSeconds` applies before the next one. */
  hasBegun?: boolean;
}

/** A running reconciliation: what is wanted, what it is secured with, and a way to reach each guest. */
export interface RunContext<Options = unknown> {
  spec: ClusterSpec<Options>;
  /** Members that are not wanted any more and not yet proven gone. */
  leaving: Member[];
  /** Of its administrator, or of its clients: the present one first, then the former ones that still work. */
  passwords: [present: string, ...former: string[]];
  authority: Authority;
  /** Only a look for people: it waits for nothing, and starts nothing that could tell more. */
  passive?: boolean;
  rollout?: RolloutProgress;
  guest(name: string): Promise<Guest>;
  /** What members' servers are to be given, as the cloud tells. */
  pendingServerChanges?(): Promise<PendingServerChanges>;
  /** Gives a member's server its flavor. Its guest boots anew: ask for it again. */
  resize?(member: Member): Promise<void>;
  /** Gives a member's server its image, on a new disk; its volume stays. Its guest is another: ask for it again. */
  rebuild?(member: Member): Promise<void>;
}

/** The names of all members, those that leave among them. */
export const allMemberNames = ({ spec, leaving }: Pick<RunContext, "spec" | "leaving">): string[] =>
  names({ members: [...spec.members, ...leaving] });

/** The guests of all members but one. */
export const otherGuests = (cluster: RunContext, name: string): Promise<Guest>[] =>
  allMemberNames(cluster)
    .filter((other) => other !== name)
    .map(cluster.guest);

/** For a step that is one act on several members: does it once, for all of them. */
export const once =
  <Options, Planned extends { on: string[] }>(
    act: (cluster: RunContext<Options>, members: Member[], step: Planned) => Promise<void>,
  ) =>
  async (cluster: RunContext<Options>, { name }: Member, step: Planned): Promise<void> => {
    const members = [...cluster.spec.members, ...cluster.leaving].filter((each) => step.on.includes(each.name));
    if (name === step.on[0]) await act(cluster, members, step);
  };
