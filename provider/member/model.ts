import type { UnobservedMemberStatus, MemberStatus, CommonHostStatus, Statuses } from "./status";

/** Pure functions that classify and predict member statuses for one database type, without connecting to a member. */
export interface StatusPredictionModel<Status> {
  /** The status of a new server with an empty volume. */
  newServer: Status;
  /** Predicts the status of a healthy member. Fields that survive a restart are copied from its `last` status. */
  healthy(name: string, members: string[], last?: Status): Status;
  /** Returns the status of a member after its cluster was shut down cleanly. */
  stopped(name: string, members: string[]): Status;
  /** Returns a member's status after its server is replaced and its volume is kept. */
  afterServerReplaced(status: Status): Status;
  /** Whether the member answers clients. */
  isServing(status: Status): boolean;
  /** Whether the member belongs to a running cluster. The default is `isServing`. */
  isClustered?(status: Status): boolean;
  /** Whether the member will become healthy by itself, given time. */
  recoversByItself(status: Status): boolean;
  /** Whether the member has data, or may have. */
  holdsData(status: Status): boolean;
  /**
   * Returns the names of the status fields that change during normal operation. They are not stored in Pulumi's state,
   * because every refresh would report them as changed.
   */
  volatileFields(status: Status, all: Statuses<Status>): string[];
  /**
   * Makes the statuses that were predicted for single members consistent across the cluster. For example, it chooses
   * the primaries, or gives all members the same cluster size.
   */
  settle(assumed: Statuses<Status>, stored: Record<string, Status | undefined>): Record<string, Status>;
  /** Predicts the statuses of the `others` after the `lost` members lose their volumes. By default nothing changes. */
  afterLoss?(others: Record<string, Status>, lost: Record<string, Status>): Record<string, Status>;
  /** Predicts the statuses of the members that remain after the loss of a region. Set if a run can force a quorum. */
  afterRegionLoss?(remaining: Record<string, Status>, hasQuorum: boolean): Record<string, Status>;
}

/** Returns the status of a member that could not be reached. */
export const unreachableStatus = (why: string): UnobservedMemberStatus => ({ is: "unreachable", why });

/** Returns the reason why a member was unreachable, or undefined if it was reached. */
export const unreachableReason = (status: MemberStatus): string | undefined =>
  status.is === "unreachable" ? status.why : undefined;

/** Returns the members' statuses that are stored in a cluster's outputs. */
export const storedStatusesOf = ({ seen: observed }: { seen: Record<string, unknown> }): Record<string, MemberStatus> =>
  observed as Record<string, MemberStatus>;

/** The host status of a new server with an empty volume. */
export const newHostStatus = { installed: false, mounted: false, configured: false, hasHadData: false, left: false };

/** The host status of a member that is fully set up. */
export const readyHostStatus = { installed: true, mounted: true, configured: true, hasHadData: true, left: false };

/**
 * Predicts a host's status after its server is replaced. The root disk is lost, so only the facts recorded on the data
 * volume are kept.
 */
export function hostStatusAfterReplacement<Held>({
  hasHadData,
  left,
  held,
  version,
  writtenBy = version,
}: CommonHostStatus & { held?: Held }) {
  return {
    ...newHostStatus,
    hasHadData,
    left,
    ...(held && { held }),
    ...(writtenBy && { writtenBy }),
  };
}

/** Picks the given fields from a status, in this order, and skips those that are undefined. */
export const pickFields = <Status extends object, Key extends keyof Status>(
  status: Status,
  keys: readonly Key[],
): Pick<Status, Key> =>
  Object.fromEntries(keys.filter((key) => status[key] !== undefined).map((key) => [key, status[key]])) as Pick<
    Status,
    Key
  >;

/** The status fields that survive a restart, for every database type. */
const persistentFields = [
  "installed",
  "mounted",
  "configured",
  "hasHadData",
  "authorities",
  "unloaded",
  "unheld",
  "version",
  "writtenBy",
] as const;

/** Picks the fields of a status that survive a restart: the common ones, and the datastore's `extra` ones. */
export const pickFieldsSurvivingRestart = <Status extends CommonHostStatus, Key extends keyof Status>(
  status: Status,
  extra: readonly Key[],
): Pick<Status, Key | (typeof persistentFields)[number]> => pickFields(status, [...persistentFields, ...extra]);

/**
 * A member status that says only whether a stopped member has data (`data`), without describing the data. Every
 * database type except Galera uses this form.
 */
type SimpleStatus<Held> =
  | UnobservedMemberStatus
  | (CommonHostStatus & { held?: Held } & ({ is: "down"; data: boolean } | { is: "starting" | "silent" | "up" }));

const newServer = { is: "down" as const, data: false, ...newHostStatus };

/** The default functions for predicting and classifying member statuses. Most database types extend this object. */
export const defaultStatusModel = {
  newServer,
  stopped: () => ({ is: "down" as const, data: true, ...readyHostStatus, held: true as const }),
  afterServerReplaced<Held>(status: SimpleStatus<Held>) {
    if (!("installed" in status)) return status.is === "foreign" ? status : newServer;
    return {
      is: "down" as const,
      data: status.is === "down" ? status.data : true,
      ...hostStatusAfterReplacement(status),
    };
  },
  isServing: ({ is }: MemberStatus): boolean => is === "up",
  recoversByItself: ({ is }: MemberStatus): boolean => is === "starting",
  holdsData: (status: SimpleStatus<unknown>): boolean => status.is !== "down" || status.data || status.hasHadData,
};
