import type { z } from "zod";
import type { Refused } from "../errors";
import type { Guest } from "../guest/guest";
import type { MachineRequirements } from "../guest/machine";
import type { RunContext } from "../member/runContext";
import type { UnknownSetting } from "../member/knownSettings";
import type { StatusModel } from "../member/model";
import type { MemberStatus } from "../member/status";
import type { ApprovalRules } from "../planning/approval";
import type { Step } from "../planning/step";
import type { Member, Desired } from "../planning/spec";
import type { Software } from "../planning/versions";

/** Everything that the core needs to manage one kind of database. */
export interface Datastore<Options, Status extends MemberStatus, Action extends string> {
  options: OptionRules<Options, Status>;
  /** Returns a member's requirements for its host. Where members have roles, the name gives the role. */
  requirements(options: Options, member: string): MachineRequirements;
  /** Returns a member's current status. Changes nothing. */
  observe(cluster: RunContext<Options>, member: Member): Promise<Status>;
  /** The facts from which the core predicts statuses for a preview, which has no SSH connection. */
  model: StatusModel<Status>;
  /**
   * Returns the ordered steps from the observed state, which includes leaving members, to the desired state. It is
   * pure, and throws `Refused` if no safe plan exists. Only `planCluster` calls it.
   */
  plan(desired: Desired<Options>, observed: Record<string, Status>): Step<Action>[];
  disruption: DisruptionRules<Status>;
  actions: Actions<Options, Action>;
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
  /** Returns the reason why the existing data forbid this change of options, if they do. */
  checkChange?(before: Options, after: Options): string | undefined;
  /** Returns the names in `configuration` that the desired server version may not know. It asks no server. */
  unknownSettings?(names: string[], software: Software): UnknownSetting[];
  /** Returns the status that a member would report while it has not yet received `change`. */
  withPendingChange(status: Status, change: ArgumentChange<Options>): Status;
}

/** The limits on taking members out of service. */
interface DisruptionRules<Status> {
  /** Returns how many of these members may be down at once, and the reason for that limit. */
  maxUnavailable(members: string[]): { most: number; because: string };
  /** Returns a refusal if one of these members has a role that must be handed over before its server is replaced. */
  checkReplaceable?(members: string[], observed: Record<string, Status>): Refused | undefined;
}

/** The operations that change members. */
interface Actions<Options, Action extends string> {
  /** The function that performs each action on one member. It must be idempotent, because a run can be interrupted. */
  handlers: Record<Action, (cluster: RunContext<Options>, member: Member, step: Step<Action>) => Promise<void>>;
  /** For each action, whether a run may perform it only if the preview listed it. */
  approval: ApprovalRules<Action>;
  /** Turns off a member's automatic recovery until the next run. Only for datastores that have such a recovery. */
  pauseRecovery?(cluster: RunContext<Options>, member: Member): Promise<void>;
}

/** The datastore's part of the command line. */
interface Commands<Options> {
  /** Returns a member's row for the `status` command. Changes nothing. */
  report(cluster: RunContext<Options>, member: Member): Promise<MemberReport>;
  /** Runs the user's database command as the administrator, and returns its output. */
  command(cluster: RunContext<Options>, guest: Guest, args: string[]): Promise<string>;
  /** Returns the client command that reads the user's standard input, such as a dump. Omit it if there is none. */
  stdinCommand?(cluster: RunContext<Options>, guest: Guest): Promise<StdinCommand>;
}

/** One member's row in the output of the `status` command. */
export interface MemberReport {
  /** The member's role in its cluster, in one word. */
  role: string;
  /** The member's state, in the database's own terms. */
  state: string;
  /** The replication lag, as text and in the datastore's own units. Absent if the member is not running. */
  lag?: { words: string; measures: Record<string, number> };
  /** The installed version of the database. */
  version?: string;
  /** The member's problem, and a command that shows details on the member. The default is the database's journal. */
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

/** A datastore of any kind. The core passes a status only to the datastore that observed it. */
export type AnyDatastore = Datastore<unknown, MemberStatus, string>;
