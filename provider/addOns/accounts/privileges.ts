import type { AccessLevel, DeclaredUser } from "./support";

/** A privilege or role that a user has on a whole database. */
export interface Grant {
  user: string;
  database: string;
  privilege: string;
}

/** The privileges to give to or take from one user on one database. */
export interface PrivilegeChange {
  verb: "GRANT" | "REVOKE";
  database: string;
  privileges: string[];
}

/** The privileges of each access level. */
export type PrivilegeLevels = Record<AccessLevel, string[]>;

/**
 * Returns the changes that give a user exactly its declared privileges on these databases, grants first. A privilege
 * that belongs to no level was granted by someone else, and stays.
 */
export function privilegeChanges(
  levels: PrivilegeLevels,
  { name, access }: DeclaredUser,
  databases: string[],
  found: Grant[],
): PrivilegeChange[] {
  const known = Object.values(levels).flat();
  const changes = (verb: PrivilegeChange["verb"]) =>
    databases.map((database) => {
      const level = new Map(access).get(database);
      const desired = level ? levels[level] : [];
      const present = found
        .filter((grant) => grant.user === name && grant.database === database)
        .map(({ privilege }) => privilege);
      const privileges =
        verb === "GRANT"
          ? desired.filter((privilege) => !present.includes(privilege))
          : present.filter((privilege) => known.includes(privilege) && !desired.includes(privilege));
      return { verb, database, privileges };
    });
  return [...changes("GRANT"), ...changes("REVOKE")].filter(({ privileges }) => privileges.length > 0);
}

/** Formats a change as a statement of SQL or CQL. `object` and `grantee` must be quoted. */
export const privilegeStatement = (
  { verb, privileges }: Pick<PrivilegeChange, "verb" | "privileges">,
  object: string,
  grantee: string,
): string => `${verb} ${privileges.join(", ")} ON ${object} ${verb === "GRANT" ? "TO" : "FROM"} ${grantee}`;
