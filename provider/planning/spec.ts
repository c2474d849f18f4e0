/** One server of a cluster. Its name never changes. */
export interface Member {
  name: string;
  /** The IP address at which the other members and the provider reach this member. */
  address: string;
  /** The ID of the Nova server. A new ID under the same name means that the server was replaced. */
  server: string;
  /** The ID of the Cinder volume that holds the data. Empty if the member has no volume. */
  volume: string;
  /** The OpenStack region. Set only if the cluster has `regions`. */
  region?: string;
}

/**
 * The identity of a cluster. It is written to each data volume, so that no cluster uses another's volume by mistake.
 */
export interface ClusterIdentity {
  project: string;
  stack: string;
  cluster: string;
}

/** The user's decision on how to recover a cluster that is down, when the planner cannot decide safely. */
export interface RecoveryDecision {
  /** The member whose data the cluster is started from. */
  from: string;
  /** A hash of the state that all members were in when the user made the decision. */
  evidence: string;
}

/** The desired run state of a cluster's databases. */
export type RunState = "running" | "stopped";

/** The options for rolling a change out to the members. */
export interface RolloutOptions {
  /** Whether to change only one member in this run, and the others in the next. */
  canary?: boolean;
  /** The seconds to wait after a member is healthy again, before the next one is changed. */
  pauseSeconds?: number;
  /** The number of members that may be out of service at once. Default: 1. */
  maxUnavailable?: number;
}

/** The desired state of a cluster's backups and of its restore. */
export interface DesiredBackups {
  /** Set if the cluster has a `backup` argument. */
  scheduled?: true;
  /**
   * Set while a restore has not finished. `request` identifies what is to be restored onto which members, and `note`
   * describes it. Both are missing if `restoreFrom` was removed.
   */
  restore?: { request?: string; note?: string };
}

/** The members that are to have each optional feature. */
export type DesiredAddOns = Record<"system" | "modules" | "endpoint" | "repairs" | "metrics" | "regions", string[]>;

/** The members in the regions that the user has marked as lost. They are in `forget` too. */
export interface LostMembers {
  names: string[];
  /** The ones whose newest writes the user has given up, so that the cluster may start without them. */
  abandoned: string[];
}

/** The specification of a cluster. Planners use only the member names, because addresses are unknown in a preview. */
export interface ClusterSpec<Options> {
  owner: ClusterIdentity;
  members: Member[];
  options: Options;
  forget?: string[];
  /** The names of the certificate authorities. All are trusted, and the first signs the members' certificates. */
  authorities?: string[];
  recovery?: RecoveryDecision;
  rollout?: RolloutOptions;
  state?: RunState;
  backups?: DesiredBackups;
  addOns?: DesiredAddOns;
  lost?: LostMembers;
  /** The requested size of each member's data volume, in GiB. */
  volumeSizes?: Record<string, number | undefined>;
}

/** The desired state that a planner works towards. It identifies members by name only. */
export interface DesiredClusterState<Options = unknown> {
  members: string[];
  /** The datastore's options. Undefined while they are unknown in a preview. */
  options?: Options;
  /**
   * Permanently unreachable members that are being removed. The planner treats such a member as gone only after the
   * running members have lost contact with it too.
   */
  forget?: string[];
  /** The names of the certificate authorities. All are trusted, and the first signs the members' certificates. */
  authorities?: string[];
  /** Members whose servers are about to be recreated because the user asked for it, rather than after a failure. */
  replace?: string[];
  /** The pending resizes and rebuilds of the members' servers. */
  pending?: PendingServerChanges;
  /** The vendor and major version of the database. If undefined, the installed ones are kept. */
  vendor?: string;
  version?: string;
  /** The user's recovery decision. It applies only while no member is running. */
  recovery?: RecoveryDecision;
  /** The number of members that may be out of service at once. Default: 1. */
  maxUnavailable?: number;
  /** Whether one member gets a change first, and the others only in the next run. */
  canary?: boolean;
  /** The desired run state. Default: running. */
  state?: RunState;
  backups?: DesiredBackups;
  addOns?: DesiredAddOns;
  lost?: LostMembers;
}

/** The pending server changes, by member name. `resize` holds the new flavors, and `rebuild` the new images. */
export interface PendingServerChanges {
  resize: Record<string, string>;
  rebuild: Record<string, string>;
}

export const noServerChanges: PendingServerChanges = { resize: {}, rebuild: {} };

export const memberNamesOf = ({ members }: Pick<ClusterSpec<unknown>, "members">): string[] =>
  members.map(({ name }) => name);

/** Returns the members that are being removed: those in `known` that the desired cluster does not list. */
export const membersBeingRemoved = (desired: Pick<ClusterSpec<unknown>, "members">, known: Member[]): Member[] =>
  known.filter(({ name }) => !memberNamesOf(desired).includes(name));
