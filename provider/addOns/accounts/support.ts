import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";

export type AccessLevel = "read" | "write" | "owner";

export interface DeclaredUser {
  name: string;
  /** The current password, followed by previous ones that remain valid. */
  passwords: string[];
  /** The user's access to each database, sorted by the database's name. */
  access: [database: string, level: AccessLevel][];
}

export interface DeclaredDatabase {
  name: string;
  replication?: number;
}

/** The declared users, and the databases on which their privileges must be exactly the declared ones. */
export interface AccountScope {
  users: DeclaredUser[];
  databases: string[];
}

/** The accounts that a member reports. */
export interface FoundAccounts {
  /** All databases. Empty if the datastore does not create them. */
  databases: DeclaredDatabase[];
  /** All users, whether declared or not. */
  users: string[];
  /** The declared users that are missing or locked, or have other passwords or privileges. */
  outdated: string[];
}

/** The operations on the accounts of one member. Each change must be idempotent. */
export interface AccountStore {
  read(scope: AccountScope): Promise<FoundAccounts>;
  /** Creates or corrects the users. A privilege that a user keeps must not be missing at any moment. */
  setUsers(scope: AccountScope): Promise<void>;
  /** Drops a user and ends its sessions on all members. It must not delete any data. */
  dropUser(name: string): Promise<void>;
  createDatabase?(database: DeclaredDatabase): Promise<void>;
  dropDatabase?(name: string): Promise<void>;
}

/** A rule for names or passwords. `description` completes the sentence "It must have …". */
export interface TextRule {
  pattern: RegExp;
  description: string;
}

/** The interface that a datastore implements to support the arguments `databases`, `users` and `dropDatabases`. */
export interface AccountSupport<Options> {
  /** Whether databases are created by a statement, by the first write, or are only prefixes of keys. */
  databases: "created" | "implicit" | "prefixes";
  /** Set if each member has accounts of its own, which are not replicated. */
  isPerMember?: true;
  /** Set if a database has a replication factor. */
  hasReplication?: true;
  rules: { user: TextRule; database: TextRule; password?: TextRule };
  reserved: { users: string[]; databases: string[] };
  /** Returns how many previous passwords a user can keep. `options` are as the user gave them. */
  maxFormerPasswords(options: Partial<Options>): number;
  /** The Debian packages that the store needs. */
  packages?: string[];
  /** Returns the members to which clients log in. The default is all members. */
  clientMembers?(members: string[]): string[];
  open(cluster: RunContext<Options>, member: Member): Promise<AccountStore>;
  /** Checks whether a member has never had its users and is not running, so that it can get them before it starts. */
  needsUsersBeforeStart?(cluster: RunContext<Options>, member: Member): Promise<boolean>;
}

export const clientMembersOf = (support: AccountSupport<unknown>, members: string[]): string[] =>
  support.clientMembers?.(members) ?? members;

/** Returns the members on which accounts are changed. */
export const accountEditorsOf = (support: AccountSupport<unknown>, members: string[]): string[] =>
  support.isPerMember ? members : clientMembersOf(support, members).slice(0, 1);
