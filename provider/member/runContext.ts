import type { AddOnInputs } from "../document/addOns";
import type { BackupArguments, RestoreArguments } from "../document/backup";
import type { CertificateAuthority } from "../document/inputs";
import type { Guest } from "../guest/guest";
import { memberNamesOf, type PendingServerChanges, type Member, type ClusterSpec } from "../planning/spec";

/** The progress of a rolling change during one `pulumi up`. It is kept when the run reconnects and plans again. */
export interface RolloutProgress {
  /** The members that a canary rollout leaves unchanged until the next run. Decided before the run's first change. */
  deferred?: string[];
  /**
   * Whether the run has already taken a member out of service. If so, it waits `pauseSeconds` before the next member.
   */
  hasBegun?: boolean;
}

/** The context of a reconciliation: the desired cluster, its credentials, and access to each member's guest. */
export interface RunContext<Options = unknown> {
  spec: ClusterSpec<Options>;
  /** Members that are being removed from the cluster. They stay listed until a run confirms their removal. */
  leaving: Member[];
  /** The database passwords. The current password comes first, followed by previous passwords that are still valid. */
  passwords: [present: string, ...former: string[]];
  authority: CertificateAuthority;
  backup?: BackupArguments;
  /** The name of the cluster's folder in the store. Set if the cluster has backups or has ever had them. */
  backupId?: string;
  restoreFrom?: RestoreArguments;
  /** Set if the cluster has an optional feature, such as declared users, or has ever had one. */
  addOns?: AddOnInputs;
  /**
   * Whether the members are only being inspected for a report. If so, the inspection must not wait or start anything.
   */
  passive?: boolean;
  /** Set in the run that creates the cluster. */
  isNew?: boolean;
  rollout?: RolloutProgress;
  guest(name: string): Promise<Guest>;
  /** Asks the cloud which servers still need a resize or a rebuild. */
  pendingServerChanges?(): Promise<PendingServerChanges>;
  /** Asks the cloud for the memory, in MiB, and the cores of the flavor that a member's server is to get. */
  desiredFlavor?(member: Member): Promise<{ ram: number; vcpus: number }>;
  /** Resizes a member's server to its desired flavor. The server reboots, so call `guest` again afterwards. */
  resize?(member: Member): Promise<void>;
  /** Reboots a member's server. Call `guest` again afterwards. */
  reboot?(member: Member): Promise<void>;
  /** Rebuilds a member's server from its desired image and keeps its data volume. Call `guest` again afterwards. */
  rebuild?(member: Member): Promise<void>;
}

/** Returns the names of all members, including those that are being removed. */
export const allMemberNames = ({ spec, leaving }: Pick<RunContext, "spec" | "leaving">): string[] =>
  memberNamesOf({ members: [...spec.members, ...leaving] });

/** Returns the guests of all members except the named one. */
export const guestsOfOtherMembers = (cluster: RunContext, name: string): Promise<Guest>[] =>
  allMemberNames(cluster)
    .filter((other) => other !== name)
    .map(cluster.guest);

/** Returns a step handler that runs `operation` once for all members of a step, instead of once per member. */
export const handlerThatRunsOncePerStep =
  <Options, PlannedStep extends { on: string[] }>(
    operation: (cluster: RunContext<Options>, members: Member[], step: PlannedStep) => Promise<void>,
  ) =>
  async (cluster: RunContext<Options>, { name }: Member, step: PlannedStep): Promise<void> => {
    const members = [...cluster.spec.members, ...cluster.leaving].filter((each) => step.on.includes(each.name));
    if (name === step.on[0]) await operation(cluster, members, step);
  };
