import type { Versioned } from "../planning/versions";
import type { Certified } from "../security/authorities";

/** What is known of every member whose guest answers, whatever database it runs. */
export interface Prepared extends Certified, Versioned {
  installed: boolean;
  /** A timer, or a person who upgrades all that there is, would upgrade its server. */
  unheld?: true;
  /** Its volume is mounted, and its file system as large as that. */
  mounted: boolean;
  /** Of a preview: how large the volume is to be. */
  volume?: string;
  configured: boolean;
  /** Of a preview: which settings are to change, and how each comes to count. */
  settings?: string;
  /** Of a preview: what becomes of the passwords. */
  passwords?: string;
  /** The volume's marker says that it once held the data of a cluster that was verified. */
  hasHadData: boolean;
  /** The volume's marker says that the member left the cluster by our word. */
  left: boolean;
  /** The volume's marker says that the cluster was stopped by our word: the member starts at no boot. */
  held?: unknown;
}

/** A member of which no more is known than why that is so. */
export type UnknownStatus = { is: "unreachable"; why: string } | { is: "foreign"; why: string };

/**
 * What every datastore sees of a member, whatever else it adds. A silent member is one whose server runs and does not
 * answer its administrator: nothing is known of it but what its guest tells.
 */
export type MemberStatus =
  | UnknownStatus
  | ({ is: "down" } & Prepared)
  | ({ is: "starting" } & Prepared)
  | ({ is: "silent"; why: string } & Prepared)
  | ({ is: "up"; current: boolean } & Prepared);

/**
 * What is seen of a member that has data on its volume or not. `Own` is what its datastore knows of any whose guest
 * answers, and `View` what its server says of itself.
 */
export type StatusOf<Own extends Prepared, View> =
  | UnknownStatus
  | ({ is: "down"; data: boolean } & Own)
  | ({ is: "starting" } & Own)
  | ({ is: "silent"; why: string } & Own)
  | ({ is: "up" } & View & Own);

export type Statuses<Status> = [name: string, sight: Status][];

export const namesOf = (statuses: Statuses<unknown>): string[] => statuses.map(([name]) => name);

/** The members, with their sights, of which a condition holds. */
export const sightsWhere = <Status>(
  statuses: Statuses<Status>,
  holds: (status: Status, name: string) => boolean,
): Statuses<Status> => statuses.filter(([name, status]) => holds(status, name));

/** The names of the members of which a condition holds. */
export const namesWhere = <Status>(
  statuses: Statuses<Status>,
  holds: (status: Status, name: string) => boolean,
): string[] => namesOf(sightsWhere(statuses, holds));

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
export function describeMarker({ left, held }: Pick<Prepared, "left" | "held">): string {
  return `${left ? ", removed from the cluster" : ""}${held ? ", held stopped" : ""}`;
}
