import { passwordsOfUser } from "../../document/addOns";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import type { AccountRecord } from "./record";
import type { AccountScope, AccountSupport, DeclaredDatabase, DeclaredUser } from "./support";

/** Sorts an object's entries, because Pulumi does not keep their order. */
const sortedEntries = <Value>(entries: Record<string, Value> = {}): [string, Value][] =>
  Object.entries(entries).sort(([a], [b]) => (a < b ? -1 : 1));

export const declaredDatabasesOf = ({ addOns }: RunContext): DeclaredDatabase[] =>
  sortedEntries(addOns?.databases).map(([name, database]) => ({ name, ...database }));

export const declaredUsersOf = ({ addOns }: RunContext): DeclaredUser[] =>
  sortedEntries(addOns?.users).map(([name, { access }]) => ({
    name,
    passwords: passwordsOfUser(addOns!, name),
    access: sortedEntries(access),
  }));

export const namesOf = (items: { name: string }[]): string[] => items.map(({ name }) => name);

/** Returns the record that a cluster has once its accounts are as declared. */
export const desiredRecordOf = (cluster: RunContext): Omit<AccountRecord, "revision"> => ({
  users: namesOf(declaredUsersOf(cluster)),
  databases: namesOf(declaredDatabasesOf(cluster)),
  dropped: cluster.addOns?.dropDatabases ?? [],
});

/** A database that is no longer declared stays in the scope until the users have lost their access to it. */
export const scopeOf = (cluster: RunContext, record: AccountRecord): AccountScope => ({
  users: declaredUsersOf(cluster),
  databases: [...new Set([...namesOf(declaredDatabasesOf(cluster)), ...record.databases])],
});

/** Returns the members that keep the record of the accounts which `editor` changes. */
export const recordHoldersOf = (support: AccountSupport<unknown>, { spec }: RunContext, editor: Member): string[] =>
  namesOf(support.isPerMember ? [editor] : spec.members.filter(({ volume }) => volume !== ""));

/** Checks whether a database exists, with the declared replication factor if there is one. */
export const isAsDeclared = ({ name, replication }: DeclaredDatabase, found: DeclaredDatabase[]): boolean =>
  found.some((each) => each.name === name && (replication ?? each.replication) === each.replication);
