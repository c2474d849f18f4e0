import type { MemberVersions } from "../planning/versions";
import type { CertificateStatus } from "../security/authorities";

/** The status fields that every reachable member has, whichever database it runs. */
export interface CommonHostStatus extends CertificateStatus, MemberVersions {
  installed: boolean;
  /** Set if the database's packages are not on hold (`apt-mark hold`), so that a system upgrade would upgrade them. */
  unheld?: true;
  /** Whether the volume is mounted and its file system fills it. */
  mounted: boolean;
  /** Only in previews: the size that the volume will grow to. */
  volume?: string;
  configured: boolean;
  /** Only in previews: a description of the settings that will change, and of how each takes effect. */
  settings?: string;
  /** Only in previews: a description of the password change. */
  passwords?: string;
  /** Whether the member's volume has ever held the cluster's data. Recorded on the volume. */
  hasHadData: boolean;
  /** Whether a run removed the member from the cluster. Recorded on the volume. */
  left: boolean;
  /** Set if a run stopped the cluster, so that the database does not start at boot. Recorded on the volume. */
  held?: unknown;
}

/** The status of a member that could not be observed, with the reason. */
export type UnobservedMemberStatus = { is: "unreachable"; why: string } | { is: "foreign"; why: string };

/**
 * The part of a member's status that all database types share.
 *
 * `is: "silent"` means that the database process is running but does not respond. Only facts about the host are known
 * for such a member.
 */
export type MemberStatus =
  | UnobservedMemberStatus
  | ({ is: "down" } & CommonHostStatus)
  | ({ is: "starting" } & CommonHostStatus)
  | ({ is: "silent"; why: string } & CommonHostStatus)
  | ({ is: "up"; current: boolean } & CommonHostStatus);

/**
 * A member's status, extended with the fields of one database type.
 * - `Host` holds the fields that every reachable member has.
 * - `View` holds the fields that a running database reports about itself.
 * - The field `data` says whether a stopped member has data on its volume.
 */
export type DatastoreStatus<Host extends CommonHostStatus, View> =
  | UnobservedMemberStatus
  | ({ is: "down"; data: boolean } & Host)
  | ({ is: "starting" } & Host)
  | ({ is: "silent"; why: string } & Host)
  | ({ is: "up" } & View & Host);

/** A list of members, as pairs of name and status. */
export type Statuses<Status> = [name: string, status: Status][];

export const memberNamesFromStatuses = (statuses: Statuses<unknown>): string[] => statuses.map(([name]) => name);

/** Returns the members, with their statuses, that satisfy a predicate. */
export const statusesWhere = <Status>(
  statuses: Statuses<Status>,
  predicate: (status: Status, name: string) => boolean,
): Statuses<Status> => statuses.filter(([name, status]) => predicate(status, name));

/** Returns the names of the members that satisfy a predicate. */
export const memberNamesWhere = <Status>(
  statuses: Statuses<Status>,
  predicate: (status: Status, name: string) => boolean,
): string[] => memberNamesFromStatuses(statusesWhere(statuses, predicate));

/**
 * Summarizes members for a message, such as "db-1, db-2 are down; db-3 is starting". `describe` returns the text after
 * "is" or "are". Members with the same text are listed together.
 */
export function summarizeMembers<Status>(statuses: Statuses<Status>, describe: (status: Status) => string): string {
  const namesByDescription = new Map<string, string[]>();
  for (const [name, status] of statuses) {
    const description = describe(status);
    namesByDescription.set(description, [...(namesByDescription.get(description) ?? []), name]);
  }
  return [...namesByDescription]
    .map(([description, names]) => `${names.join(", ")} ${names.length === 1 ? "is" : "are"} ${description}`)
    .join("; ");
}

/** Describes a member that is unreachable, starting, unresponsive, or attached to an unrecognized volume. */
export function describeIndeterminateStatus(
  status: UnobservedMemberStatus | { is: "starting" } | { is: "silent"; why: string },
): string {
  switch (status.is) {
    case "unreachable":
      return `unreachable (${status.why})`;
    case "foreign":
      return `attached to an unrecognized volume (${status.why})`;
    case "starting":
      return "starting";
    case "silent":
      return `running but not responding (${status.why})`;
  }
}

/**
 * Returns a suffix for a member's description, such as ", removed from the cluster". The suffix is empty unless the
 * member was removed or is kept stopped.
 */
export function removedOrStoppedSuffix({ left, held }: Pick<CommonHostStatus, "left" | "held">): string {
  return `${left ? ", removed from the cluster" : ""}${held ? ", held stopped" : ""}`;
}
