import * as pulumi from "@pulumi/pulumi";
import type { Cluster } from "../provider";
import { skipIfInputUndefined } from "./outputs";

/** A user's level of access to a database. docs/users.md lists the privileges of each datastore. */
export const AccessLevel = {
  /** Read all data. */
  Read: "read",
  /** Also add, change and delete data. */
  Write: "write",
  /** Also create, change and drop tables and indexes. */
  Owner: "owner",
} as const;
export type AccessLevel = (typeof AccessLevel)[keyof typeof AccessLevel];

/** A declared database: a keyspace in Cassandra, a schema in Vertica, and the keys that begin with `NAME:` in Redis. */
export interface DatabaseArgs {
  /**
   * Cassandra only: the replication factor of the keyspace. A run refuses a keyspace that has another one.
   *
   * @default A new keyspace gets 3, or the number of members if that is lower.
   */
  replication?: number;
}

/** A declared user. It can log in only over TLS. */
export interface UserArgs {
  /**
   * The user's access to each database, by the name in `databases`.
   *
   * @default `{}`
   */
  access?: Record<string, AccessLevel>;
  /**
   * The password: 8 to 200 characters.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  password?: pulumi.Input<string>;
  /**
   * Galera and Redis only: up to 3 previous passwords (1 with Percona) that remain valid while clients switch.
   *
   * @default `[]`
   */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * Whether to take over an existing account of this name. It gets this user's password, and is dropped when the user
   * is removed.
   *
   * @default `false`
   */
  adopt?: boolean;
}

/** The login of a declared user. */
export interface UserLogin {
  /** The given or generated password. */
  password: string;
}

/** The login of a declared user, for a datastore whose clients take a URL. */
export interface UserWithUrl {
  /** The given or generated password. */
  password: string;
  /** A URL with the user's name and password. Clients also need `caCertificate`. */
  connectionString: string;
}

type Users = Record<string, UserArgs>;

const mapUsers = <Result>(users: Users, map: (user: UserArgs, name: string) => Result): Record<string, Result> =>
  Object.fromEntries(Object.entries(users).map(([name, user]) => [name, map(user, name)]));

export const markUsersAsSecret = (users: Users): Users =>
  mapUsers(users, ({ password, formerPasswords, ...user }) => ({
    ...user,
    password: password === undefined ? undefined : pulumi.secret(password),
    formerPasswords: formerPasswords && pulumi.secret(formerPasswords),
  }));

/** Returns the provider's inputs for the users. The passwords are separate, so that a diff can show the rest. */
export function userInputsOf(users: Users | undefined) {
  if (users === undefined) return {};
  const given = Object.entries(users).filter(([, user]) => (user.password ?? user.formerPasswords) !== undefined);
  const passwords = mapUsers(Object.fromEntries(given), ({ password, formerPasswords }) => ({
    password,
    formerPasswords,
  }));
  return {
    users: mapUsers(users, ({ access, adopt }) => ({ access, adopt })),
    userPasswords: given.length === 0 ? undefined : passwords,
  };
}

/** The values from which a user's connection strings are built. */
export interface Login {
  user: string;
  password: string;
  /** The first of the user's databases in alphabetical order, or "" if it has none. */
  database: string;
}

/** Returns the `users` output. `describe` adds a user's connection strings. */
export function usersOutputOf<Description>(
  { currentPasswords }: Cluster,
  users: Users | undefined,
  endpoints: pulumi.Output<string[]>,
  describe: (endpoints: string[], login: Login) => Description,
): pulumi.Output<Record<string, UserLogin & Description>> {
  if (users === undefined) return pulumi.secret<object>({}) as pulumi.Output<Record<string, UserLogin & Description>>;
  const build = ([hosts, passwords]: [string[], Record<string, string> | undefined]) =>
    mapUsers(users, ({ access = {} }, user) => {
      const [password, database = ""] = [passwords![user]!, Object.keys(access).sort()[0]];
      return { password, ...describe(hosts, { user, password, database }) };
    });
  return pulumi.secret(pulumi.all([endpoints, currentPasswords]).apply(skipIfInputUndefined(build))) as pulumi.Output<
    Record<string, UserLogin & Description>
  >;
}

/** Returns the part of a URL that comes before the `@`. */
export const urlCredentialsOf = ({ user, password }: Pick<Login, "user" | "password">): string =>
  `${encodeURIComponent(user)}:${encodeURIComponent(password)}`;

/** Returns the URL of a MongoDB user. All users are stored in the database `admin`. */
export const mongoDbUrlOf = (hosts: string[], login: Login): string =>
  `mongodb://${urlCredentialsOf(login)}@${hosts.join()}/${encodeURIComponent(login.database)}?tls=true&authSource=admin`;
