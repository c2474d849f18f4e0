import type { z } from "zod";
import type { AddOnSupport } from "../addOns/support";
import type { BackupSupport } from "../backup/support";
import type { MoveSource } from "../document/moveSource";
import type { Refused } from "../errors";
import type { Guest } from "../guest/guest";
import type { MachineRequirements } from "../guest/machine";
import type { RunContext } from "../member/runContext";
import type { UnknownSetting } from "../member/knownSettings";
import type { StatusPredictionModel } from "../member/model";
import type { MemberStatus } from "../member/status";
import type { MachineSize } from "../member/tuning/formula";
import type { TunedMember, TuningProfile } from "../member/tuning/profile";
import type { ApprovalRules } from "../planning/approval";
import type { Step } from "../planning/step";
import type { Member, DesiredClusterState } from "../planning/spec";
import type { VendorAndVersion } from "../planning/versions";

/** The interface that each kind of database implements, so that the provider can manage its clusters. */
export interface Datastore<Options, Status extends MemberStatus, Action extends string> {
  options: OptionRules<Options, Status>;
  /** Returns what a member needs from its server. `member` is the member's name, from which its role can be derived. */
  requirements(options: Options, member: string): MachineRequirements;
  tuning: Tuning<Options>;
  /** Returns a member's current status. Changes nothing. */
  observe(cluster: RunContext<Options>, member: Member): Promise<Status>;
  /** Predicts the members' statuses in a preview, which cannot connect to them. */
  model: StatusPredictionModel<Status>;
  /**
   * Returns the ordered steps that lead from the observed state to the desired state. Throws `Refused` if no safe plan
   * exists. `observed` includes the members that are being removed.
   *
   * This function must be pure. Only `planCluster` calls it.
   */
  plan(desired: DesiredClusterState<Options>, observed: Record<string, Status>): Step<Action>[];
  disruption: DisruptionRules<Status>;
  actions: Actions<Options, Action>;
  backup: BackupSupport<Options>;
  addOns: AddOnSupport<Options>;
  cli: Commands<Options>;
}

/** The options that users may set, and the effects of changing them. */
interface OptionRules<Options, Status> {
  /** The schema of the options. Every datastore has `restartTrigger`. */
  schema: z.ZodType<Options> & Pick<z.ZodObject, "shape">;
  /** The name of the argument that sets the administrator's or the clients' password. */
  passwordArgument: string;
  /** The options that cannot change once the cluster exists. */
  immutable: string[];
  /** Returns the reason why this change of options is incompatible with the existing data, or undefined. */
  checkChange?(before: Options, after: Options): string | undefined;
  /** Returns the setting names that the desired database version may not recognize, without querying a database. */
  unknownSettings?(names: string[], software: VendorAndVersion): UnknownSetting[];
  /** Marks a status as out of date wherever `change` affects the member, so that a preview can plan the update. */
  withPendingChange(status: Status, change: ArgumentChange<Options>): Status;
}

/** The settings that are derived from the size of a member's server and volume. */
interface Tuning<Options> {
  /** Returns the settings for a member, or undefined if the cluster is not tuned. */
  profile(options: Options, member: TunedMember): TuningProfile | undefined;
  /**
   * Returns an error if a running member's data would not fit after a restart on a server of the size `next`. `current`
   * is the size that its server has now. Changes nothing.
   */
  checkCapacity?(
    cluster: RunContext<Options>,
    member: Member,
    machine: { current: MachineSize; next: MachineSize },
  ): Promise<Refused | undefined>;
}

/** The limits on taking members out of service. */
interface DisruptionRules<Status> {
  /** Returns how many of these members may be down at once, and the reason for that limit. */
  maxUnavailable(members: string[]): { most: number; because: string };
  /** Returns an error if one of these members cannot be replaced yet, for example because it is still a primary. */
  checkReplaceable?(members: string[], observed: Record<string, Status>): Refused | undefined;
}

/** The operations that change members. */
interface Actions<Options, Action extends string> {
  /** A function for each action, which performs it on one member. Each must be idempotent, as runs can be killed. */
  handlers: Record<Action, (cluster: RunContext<Options>, member: Member, step: Step<Action>) => Promise<void>>;
  /** For each action, whether a run may perform it only if the preview listed it. */
  approval: ApprovalRules<Action>;
  /** Turns off a member's automatic recovery until the next run. Omit it if the datastore has no automatic recovery. */
  pauseRecovery?(cluster: RunContext<Options>, member: Member): Promise<void>;
}

/** The datastore-specific parts of the `status`, `client` and `set-aside` CLI commands. */
interface Commands<Options> {
  /** The directory on the volume that holds a member's data. */
  dataDirectory: string;
  /** Returns a member's row for the `status` command. Changes nothing. */
  report(cluster: RunContext<Options>, member: Member): Promise<MemberStatusRow>;
  /** Runs the user's database command as the administrator, and returns its output. */
  command(cluster: RunContext<Options>, guest: Guest, args: string[]): Promise<string>;
  /** Returns the command that pipes standard input, such as a dump, into the database. Omit it if unsupported. */
  stdinCommand?(cluster: RunContext<Options>, guest: Guest): Promise<StdinCommand>;
  /** Omit it if the datastore cannot replicate from another server. */
  moveIn?: MoveIn<Options>;
}

/** The state of a move from another server into a cluster. */
export interface MoveState {
  phase: "copying" | "comparing" | "ready" | "failed" | "finished" | "cancelled";
  detail: string;
  lagSeconds?: number | null;
}

/** The datastore's part of the command `move-in`. One member does the work. */
export interface MoveIn<Options> {
  isUnderWay(guest: Guest): Promise<boolean>;
  status(guest: Guest): Promise<MoveState>;
  run(
    cluster: RunContext<Options>,
    guest: Guest,
    command: "start" | "finish" | "cancel",
    source?: MoveSource,
  ): Promise<MoveState>;
}

/** One member's row in the output of the `status` command. */
export interface MemberStatusRow {
  /** The member's role in its cluster, in one word. */
  role: string;
  /** The member's state, in the database's own terms. */
  state: string;
  /** The replication lag, as text and in the datastore's own units. Absent if the member is not running. */
  lag?: { words: string; measures: Record<string, number> };
  /** The installed version of the database. */
  version?: string;
  /**
   * The member's problem, if any. `shownBy` is a shell command that shows details on the member. Without it, `status`
   * suggests reading the database's log.
   */
  wrong?: { what: string; shownBy?: string };
}

/** The differences between the last run's arguments and the current ones. */
export interface ArgumentChange<Options> {
  /** Whether members are added or removed. */
  members: boolean;
  /** The previous and the desired options. Undefined while the desired ones are unknown in a preview. */
  options?: { was: Options; wanted: Options };
  /** A description of the password change, if there is one. */
  passwords?: string;
}

/** A client command that reads from standard input. */
export interface StdinCommand {
  command: string;
  /** Text to send before the user's input, such as credentials. */
  before?: string;
}

/** A datastore of any kind. Losing its types is safe, because each datastore is only ever given its own statuses. */
export type AnyDatastore = Datastore<unknown, MemberStatus, string>;
