import type { Hidden, MemberSight, Prepared, Sights } from "./sight";

/** Pure facts about a datastore's members, from which the core predicts their statuses without SSH. */
export interface Model<Status> {
  /** The status of a new server with an empty volume. */
  newServer: Status;
  /** Returns the status of a healthy member. It keeps the fields of `last` that a restart would not change. */
  healthy(name: string, members: string[], last?: Status): Status;
  /** Returns the status of a member after its cluster was shut down cleanly. */
  stopped(name: string, members: string[]): Status;
  /** Returns a member's status after its server is replaced and its volume is kept. */
  afterServerReplaced(status: Status): Status;
  /** Whether the member answers clients. */
  isServing(status: Status): boolean;
  /** Whether the member belongs to a running cluster. The default is `isServing`. */
  isClustered?(status: Status): boolean;
  /** Whether the member becomes healthy without any step, given time. */
  recoversByItself(status: Status): boolean;
  /** Whether the member has data, or may have. */
  holdsData(status: Status): boolean;
  /** Returns the fields that change by themselves. They are not stored, because every refresh would show them. */
  volatileFields(status: Status, all: Sights<Status>): string[];
  /** Makes the assumed statuses consistent with each other, for example by electing primaries. */
  settle(assumed: Sights<Status>, stored: Record<string, Status | undefined>): Record<string, Status>;
  /** Returns the statuses of the remaining members after `lost` have lost their volumes. By default they are unchanged. */
  afterLoss?(others: Record<string, Status>, lost: Record<string, Status>): Record<string, Status>;
}

/** Returns the status of a member that could not be reached. */
export const unreachable = (why: string): Hidden => ({ is: "unreachable", why });

/** Returns the reason why a member was unreachable, or undefined if it was reached. */
export const unseen = (sight: MemberSight): string | undefined => (sight.is === "unreachable" ? sight.why : undefined);

/** Returns the members' statuses that are stored in a cluster's outputs. */
export const sightsIn = ({ seen }: { seen: Record<string, unknown> }): Record<string, MemberSight> =>
  seen as Record<string, MemberSight>;

/** The host status of a new server with an empty volume. */
export const unprepared = { installed: false, mounted: false, configured: false, hasHadData: false, left: false };

/** The host status of a member that is fully set up. */
export const prepared = { installed: true, mounted: true, configured: true, hasHadData: true, left: false };

/**
 * Returns the host status after a server is replaced. Only the volume's markers and the version that last opened the
 * data survive, because everything else was on the root disk.
 */
export function marksOnVolume<Held>({
  hasHadData,
  left,
  held,
  version,
  writtenBy = version,
}: Prepared & { held?: Held }) {
  return {
    ...unprepared,
    hasHadData,
    left,
    ...(held && { held }),
    ...(writtenBy && { writtenBy }),
  };
}

/** Picks the given fields from a status, in this order, and skips those that are undefined. */
export const fieldsOf = <Sight extends object, Key extends keyof Sight>(
  sight: Sight,
  keys: readonly Key[],
): Pick<Sight, Key> =>
  Object.fromEntries(keys.filter((key) => sight[key] !== undefined).map((key) => [key, sight[key]])) as Pick<
    Sight,
    Key
  >;

/** The fields that survive a restart in every datastore. */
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
export const lastingOf = <Sight extends Prepared, Key extends keyof Sight>(
  sight: Sight,
  extra: readonly Key[],
): Pick<Sight, Key | (typeof persistentFields)[number]> => fieldsOf(sight, [...persistentFields, ...extra]);

/** A status in which `data` is a boolean, as it is in every datastore but Galera. */
type SimpleStatus<Held> =
  Hidden | (Prepared & { held?: Held } & ({ is: "down"; data: boolean } | { is: "starting" | "silent" | "up" }));

const newServer = { is: "down" as const, data: false, ...unprepared };

/** The parts of a model that most datastores share. */
export const defaultModel = {
  newServer,
  stopped: () => ({ is: "down" as const, data: true, ...prepared, held: true as const }),
  afterServerReplaced<Held>(status: SimpleStatus<Held>) {
    if (!("installed" in status)) return status.is === "foreign" ? status : newServer;
    return { is: "down" as const, data: status.is === "down" ? status.data : true, ...marksOnVolume(status) };
  },
  isServing: ({ is }: MemberSight): boolean => is === "up",
  recoversByItself: ({ is }: MemberSight): boolean => is === "starting",
  holdsData: (status: SimpleStatus<unknown>): boolean => status.is !== "down" || status.data || status.hasHadData,
};
