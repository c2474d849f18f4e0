/** The differences between a cluster's accounts and the declared ones. An empty object still needs a verification. */
export interface AccountChanges {
  createDatabases?: string[];
  setUsers?: string[];
  dropUsers?: string[];
  dropDatabases?: string[];
  /** The databases that are no longer declared. They are not dropped. */
  keepDatabases?: string[];
}

/** The features that are installed on members, in the order of their steps. */
export const memberAddOnNames = ["regions", "modules", "endpoint", "repairs", "metrics"] as const;
export type MemberAddOnName = (typeof memberAddOnNames)[number];

/** The work that the optional features need on a member. A field is absent if its feature needs none. */
export interface AddOnWork extends Partial<Record<MemberAddOnName, "outdated" | "unwanted">> {
  /** Set if the member has not had the upgrade that `systemUpgradeTrigger` asks for. */
  system?: "outdated";
  accounts?: AccountChanges;
}

/** The field that the optional features add to a member's status. */
export interface AddOnStatus {
  addOns?: AddOnWork;
}

/** Leaves out the features that need no work, so that a healthy member's stored status has no such field. */
export function withAddOnWork<Status extends object>(status: Status, work: AddOnWork): Status & AddOnStatus {
  const { addOns: _, ...rest } = status as Status & AddOnStatus;
  const needed = Object.entries(work).filter(([, value]) => value !== undefined);
  return { ...(rest as Status), ...(needed.length > 0 && { addOns: Object.fromEntries(needed) }) };
}

/** Sorts the lists of changes, and leaves out duplicates and empty lists. */
export const normalizeAccountChanges = (changes: AccountChanges): AccountChanges =>
  Object.fromEntries(
    Object.entries(changes as Record<string, string[]>)
      .filter(([, names]) => names.length > 0)
      .map(([kind, names]) => [kind, [...new Set(names)].sort()]),
  );
