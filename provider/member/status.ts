import type { MemberVersions } from "../planning/versions";
import type { CertificateStatus } from "../security/authorities";

/** The status fields that every reachable member has, whichever database it runs. */
export interface CommonHostStatus extends CertificateStatus, MemberVersions {
  installed: boolean;
  /** Set if apt does not hold the server's packages, so an automatic or manual system upgrade would upgrade them. */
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
  /** Volume marker: the volume has held the data of a verified cluster. */
  hasHadData: boolean;
  /** Volume marker: a run removed the member from the cluster. */
  left: boolean;
  /** Volume marker: a run stopped the cluster, so the database does not start at boot. */
  held?: unknown;
}

/** The status of a member that could not be observed, with the reason. */
export type UnknownStatus = { is: "unreachable"; why: string } | { is: "foreign"; why: string };

/**
 * The part of a member's status that all datastores share. `silent` means unresponsive: the database process runs but
 * does not answer its administrator, so only the host status is known.
 */
export type MemberStatus =
  | UnknownStatus
  | ({ is: "down" } & CommonHostStatus)
  | ({ is: "starting" } & CommonHostStatus)
  | ({ is: "silent"; why: string } & CommonHostStatus)
  | ({ is: "up"; current: boolean } & CommonHostStatus);

/**
 * A member status in which a member that is down either has data or has none. `Host` holds the datastore's fields for
 * any reachable member, and `View` the fields that a running database reports about itself.
 */
export type DatastoreStatus<Host extends CommonHostStatus, View> =
  | UnknownStatus
  | ({ is: "down"; data: boolean } & Host)
  | ({ is: "starting" } & Host)
  | ({ is: "silent"; why: string } & Host)
  | ({ is: "up" } & View & Host);

export type Statuses<Status> = [name: string, status: Status][];

export const namesOf = (statuses: Statuses<unknown>): string[] => statuses.map(([name]) => name);

/** Returns the members, with their statuses, that satisfy a predicate. */
export const statusesWhere = <Status>(
  statuses: Statuses<Status>,
  predicate: (status: Status, name: string) => boolean,
): Statuses<Status> => statuses.filter(([name, status]) => predicate(status, name));

/** Returns the names of the members that satisfy a predicate. */
export const namesWhere = <Status>(
  statuses: Statuses<Status>,
  predicate: (status: Status, name: string) => boolean,
): string[] => namesOf(statusesWhere(statuses, predicate));

/**
 * Summarises members for a message. Members with the same description are listed together: "db-1, db-2 are down; db-3
 * is starting". `describe` returns a phrase that can follow both "is" and "are".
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

/** Describes a member that is neither up nor down. Each datastore describes those two states itself. */
export function describeUncertainState(
  status: UnknownStatus | { is: "starting" } | { is: "silent"; why: string },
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

/** Describes the marker of a member that is down. Returns a suffix for its description, which may be empty. */
export function describeMarker({ left, held }: Pick<CommonHostStatus, "left" | "held">): string {
  return `${left ? ", removed from the cluster" : ""}${held ? ", held stopped" : ""}`;
}
